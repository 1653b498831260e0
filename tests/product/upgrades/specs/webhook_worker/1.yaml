inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
producer: {each: body.events, key: {message_id: body.id}}
broker: {kind: webhook, client: flask, worker: true}
consumers: [credit]
dead_letters: {max_failures: 2}
retention: 30d
