- id: inboxgen-check
  name: inboxgen check
  description: Check that the generated files are up to date with their specs.
  entry: inboxgen check
  language: python
  pass_filenames: false
  verbose: true  # Otherwise pre-commit hides the warnings of a hook that passes.
  always_run: true
- id: inboxgen-lint
  name: inboxgen lint
  description: Report code in handlers that breaks idempotency.
  entry: inboxgen lint
  language: python
  pass_filenames: false
  verbose: true  # Otherwise pre-commit hides the warnings of a hook that passes.
  types_or: [python, yaml]
