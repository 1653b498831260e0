inbox: orders
package: orders_inbox
dialects: [postgresql, sqlite]
key: {message_id: string(100)}
consumers: [credit]
