"""Ordinary programs that use services and scoped sessions, with a module for each subject.

They are written for asyncio, and `processes.py` derives a sync copy of this folder, so imports within it are relative.
A program is a handler that gets an `App` and the delivery's session. `expect` names the rows that its author expects.
Many programs are right with no release. They are here so that no release turns their error into a loss.

Before you fix a fault, add its program, and also the nearest program that works today.
"""
