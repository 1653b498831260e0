"""A chain of inbox, outbox, three relays, broker and inbox, under faults."""
