inbox: orders
dialects: [postgresql, sqlite]
key: {message_id: string(100)}
producer: {each: body.events, key: {message_id: body.id}}
decoder: own
broker: {kind: webhook, client: flask}
consumers: [credit]
dead_letters: {max_failures: 2}
retention: 30d
