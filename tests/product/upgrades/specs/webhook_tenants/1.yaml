inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {tenant: string(50), message_id: string(100)}
producer: {key: {tenant: property.tenant, message_id: body.id}}
broker: {kind: webhook, client: flask, worker: true}
messages:
  Credited: {id: string, tenant: {type: string, from: property.tenant}}
consumers:
  credit: {handles: Credited}
dead_letters: {max_failures: 2}
retention: 30d
