inbox: orders
package: orders_inbox
dialects: [postgresql, sqlite]
runtime: copy
key: {message_id: string(100)}
consumers: [credit]
