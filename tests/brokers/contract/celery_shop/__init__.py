"""An existing Celery application, which knows nothing about inboxgen."""
