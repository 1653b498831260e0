"""An application's table of handled messages, and a spec that seeds its markers from it."""

from uuid import UUID

from sqlalchemy import text

WITHOUT_SEED = """\
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
consumers: [credit, email]
retention: 30d
"""
SEED = """\
seed:
  table: handled
  page_by: [handler, id]
  key: {message_id: event_id}
  consumer: handler
  time: finished_at
  processed: status LIKE 'done%' OR status = ' :ok'
"""
SPEC = WITHOUT_SEED + SEED
CREATE = "CREATE TABLE handled (id INT, handler VARCHAR(20), event_id VARCHAR(60), status TEXT, finished_at TEXT)"
INSERT = text("INSERT INTO handled VALUES (:id, :handler, :event_id, :status, :time)")


def uuid(number):
    return UUID(int=(0xABCDEF << 100) + number)


def row(number, **values):
    return {"id": number, "handler": "credit", "event_id": str(uuid(number)), "status": "done", "time": None} | values
