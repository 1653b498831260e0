"""The checks for SQL Server."""
