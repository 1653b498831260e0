"""A spec for each way in which a message gets its identity."""

BASE = """
inbox: orders
dialects: [sqlite]
key: {event_id: string(100)}
consumers: {credit: {stored_as: first}}
dead_letters: {max_failures: 3}
"""
WEBHOOK = BASE + "broker: {kind: webhook, client: flask}\n"
EACH = WEBHOOK + "producer: {each: body.events, key: {event_id: body.id}, type: header.kind}\n"
SPECS = {
    "plain": BASE,
    "counter": WEBHOOK + "producer: stripe\n",
    "each": EACH,
    "own decoder": EACH + "decoder: own\n",
}
