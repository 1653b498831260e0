inbox: orders
dialects: [postgresql, sqlite]
consumers: [credit, email]
messages: {Credited: {account: uuid}}
outbox: {broker: kafka, publishes: {Credited: {to: orders/credits}}}
