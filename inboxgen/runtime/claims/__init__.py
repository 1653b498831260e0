"""Claims messages in a session's transaction.

A marker is a row that records that a consumer has processed a message, and the claim is
its INSERT. A unique key lets only one copy of a message succeed with its claim.
"""
