# A table to share with a .NET service that uses EF Core's names.
inbox: ef_core
dialects: [mssql]
naming: ef-core
consumers: [credit, email]
runtime: copy
