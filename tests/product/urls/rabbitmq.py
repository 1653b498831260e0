"""An inbox with a RabbitMQ worker and relay, and its commands that connect to the broker."""

SPEC = """\
inbox: orders
dialects: [sqlite]
api: {api}
consumers: [credit]
broker: {{kind: rabbitmq, client: {client}}}
messages: {{Credited: {{account: string}}}}
outbox: {{publishes: {{Credited: {{to: credits}}}}}}
"""
COMMANDS = ["run credit=absent", "run credit=absent --relay", "relay"]
