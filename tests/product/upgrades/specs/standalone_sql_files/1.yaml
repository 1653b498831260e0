inbox: orders
dialects: [postgresql, sqlite]
runtime: none
transaction: caller
migrations: none
key: {message_id: string(100)}
consumers: [credit]
