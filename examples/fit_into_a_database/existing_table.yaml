# Adopts an existing table and keeps its rows. `was` repeats the table name, and `names` maps its columns.
inbox: existing_table
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
table: {name: processed_messages, was: processed_messages}
names: {consumer: handler, received_at: created_at, processed_at: done_at}
consumers: [credit, email]
runtime: copy
