# CloudEvents: source and id together identify an event.
inbox: cloudevents
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: cloudevents
consumers: [credit, email]
runtime: copy
