"""The spec of an inbox in a Celery application."""

CELERY_SPEC = """\
inbox: tasks
dialects: [sqlite]
consumers: [credit]
app: {}
broker: {kind: celery, client: celery}
dead_letters: true
"""
