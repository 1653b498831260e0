# The batch claim with the runtime, in the transaction of the application's AsyncSession.
inbox: batch_claim_async
dialects: [postgresql, sqlite]
transaction: caller
api: async
consumers:
  credit: {batch: whole}
runtime: copy
