"""Implements `after_commit`: work that runs once a transaction has really committed."""

# Keys in Session.info. All inboxes share them, because they can share a session.
# The session's PendingCallbacks, from the first registration on.
PENDING_KEY = "inbox_pending_callbacks"
# During a delivery, the list that receives the callbacks of its committed transaction.
DELIVERY_KEY = "inbox_delivery_callbacks"
# While one of the session's callbacks runs, its FollowUps.
FOLLOW_UPS_KEY = "inbox_callback_follow_ups"
