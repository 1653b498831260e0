# An inbox before it moves to partition.yaml, and from there to distribute.yaml.
inbox: orders
dialects: [postgresql, sqlite]
key: {tenant: bigint, message_id: uuid}
consumers: [credit]
retention: 30d
runtime: copy
