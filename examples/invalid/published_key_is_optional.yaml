inbox: orders
dialects: [postgresql, sqlite]
consumers: [credit, email]
messages: {Credited: {account: uuid, region: "string?"}}
outbox: {broker: kafka, publishes: {Credited: {to: credits, key: region}}}
