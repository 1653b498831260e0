"""`transaction: caller`: deduplicates messages inside the application's transaction.

Nothing here listens to every engine or session of the process.
"""
