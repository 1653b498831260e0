inbox: orders
dialects: [sqlite]
broker: {kind: webhook, client: flask}
consumers: [credit]
producer: event-grid
