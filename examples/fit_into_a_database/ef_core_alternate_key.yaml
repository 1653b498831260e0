# EF Core naming with the UNIQUE constraint that HasAlternateKey creates.
inbox: ef_core_alternate_key
dialects: [mssql]
naming: ef-core
uniqueness: alternate-key
consumers: [credit, email]
runtime: copy
