# The required keys. Every other setting has a default.
inbox: smallest
dialects: [postgresql, sqlite]
consumers: [credit, email]
runtime: copy
