"""Why a broker did not take a message, where its client has no text for that."""

UNCONFIRMED = "the broker did not confirm the message in time"
UNROUTABLE = "unroutable: create the queue, or bind one to the exchange"
REJECTED = "rejected by a queue that is full or unavailable"
