# The smallest package with a copy of the runtime. Every other setting has its default.
inbox: smallest
dialects: [postgresql, sqlite]
consumers: [credit, email]
runtime: copy
