inbox: orders
dialects: [postgresql, sqlite]
consumers: [credit, email]
messages: {Credited: {at: datetime(ms)}}
outbox: {broker: kafka, publishes: {Credited: {to: credits}}}
