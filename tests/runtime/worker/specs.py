"""The specs that several of the worker's test modules generate."""

POSTGRESQL_SPEC = """
inbox: orders
dialects: [postgresql]
consumers: [credit]
broker: {kind: kafka, client: confluent-kafka}
"""
DELIVERIES_SPEC = """
inbox: orders
dialects: [postgresql, sqlite]
key: {message_id: string(100)}
consumers: {credit: {batch: each}}
broker: {kind: azure-service-bus, client: azure-servicebus}
retention: 30d
dead_letters: {max_failures: 3}
"""
LOOP_SPEC = """
inbox: orders
dialects: [postgresql, sqlite]
key: {event_id: string(100)}
consumers: {credit: {}, bulk: {batch: each}}
broker: {kind: sqs, client: boto3}
"""
