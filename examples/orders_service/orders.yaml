inbox: orders
dialects: [postgresql, sqlite]
messages:
  CreditRequested: {account_id: uuid, cents: bigint}
consumers:
  credit: {handles: CreditRequested}
