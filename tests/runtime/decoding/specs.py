"""The specs that several test modules decode with, and values that fit them."""

from uuid import UUID

from tests.runtime.decoding import events
from tests.runtime.decoding.support import KAFKA

CLOUDEVENTS = """
producer: cloudevents
messages:
  Event: {subject: {type: string, from: header.subject}, data: {type: json, from: body}}
consumers: {ledger: {handles: {paid: Event}}}
"""
CLOUDEVENTS_WEBHOOK = (
    "inbox: orders\ndialects: [sqlite]\napi: async\nbroker: {kind: webhook, client: fastapi}\n" + CLOUDEVENTS
)
TYPES = KAFKA + """
key: {message_id: string(50)}
messages:
  Line: {price: decimal}
  Values:
    small: int?
    big: bigint?
    money: decimal(4, 2)?
    float: float?
    seconds: datetime(s)?
    millis: datetime(ms)?
    nanos: datetime(ns)?
    at: datetime?
    day: date?
    raw: bytes?
    more: json?
    coupon_code: text?
    list: {type: [["int?"]], optional: true}
    lines: {type: [Line], from: lines.data, optional: true}
    first: {type: "decimal?", from: lines.data.0.price}
consumers: {credit: {handles: Values}}
"""
WITH_PRODUCER = TYPES + "producer: {key: {message_id: body.id}}\n"
ITEMS_SPEC = KAFKA + """
key: {event_id: string(50)}
producer: {each: body.Message.Records, key: {event_id: body.id}, type: body.type, content: body.data, case: camel}
limits: {items: 3}
messages:
  Paid: {net_amount: decimal}
  Deleted:
    row: {type: int, from: key.id}
    tenant: {type: string, from: header.X-Shop.Tenant}
    topic: {type: string, from: property.topic}
consumers:
  ledger: {handles: {paid: Paid, deleted: Deleted}, ignore: ["p*", "a[1]?"]}
"""
OWN_CLASSES_SPEC = KAFKA + """
key: {event_id: uuid}
producer: {key: {event_id: body.id}, type: header.type}
messages:
  Model: tests.runtime.decoding.events:Model
  Method: tests.runtime.decoding.events:Model.model_validate
  Function: tests.runtime.decoding.events:parse
  Struct: tests.runtime.decoding.events:Struct
  Plain: tests.runtime.decoding.events:Plain
consumers:
  ledger: {handles: {model: Model, method: Method, function: Function, struct: Struct, plain: Plain}}
"""
CLASSES = {
    "model": events.Model,
    "method": events.Model,
    "function": events.Model,
    "struct": events.Struct,
    "plain": events.Plain,
}
ID = UUID(int=7)


def records(*items):
    return {"Message": {"Records": items}}
