"""The expected advice for a session whose `binds` lack the marker table."""

FIX = r"`binds` have no engine for the table inbox\. Import Marker from \S+\.models, and add `Marker: engine`"
