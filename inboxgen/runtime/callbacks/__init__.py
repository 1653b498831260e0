"""Implements `after_commit`: work that runs once a transaction has really committed."""

# Attributes of a session. All inboxes share them, because they can share a session.
# The session's PendingCallbacks, from the first registration on.
PENDING_KEY = "inboxgen_pending_callbacks"
# During a delivery, the list that receives the callbacks of its committed transaction.
DELIVERY_KEY = "inboxgen_delivery_callbacks"
# While one of the session's callbacks runs, its FollowUps.
FOLLOW_UPS_KEY = "inboxgen_callback_follow_ups"
