site_name: inboxgen
site_description: Generates an idempotent inbox for SQLAlchemy and Alembic
site_dir: build/site
strict: true
hooks: [docs/site_hooks.py]
watch: [CHANGELOG.md, CONTRIBUTING.md]
exclude_docs: |
  *.py
  __pycache__/

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false # The site loads nothing from other hosts.
  features: [content.code.copy, navigation.footer, navigation.tabs, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

markdown_extensions:
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same anchors as on GitHub, so that a link works in both places.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

nav:
  - Every inbox:
      - Overview: README.md
      - quickstart.md
      - standalone.md
      - own-loop.md
      - adoption.md
      - typed-messages.md
      - guarantees.md
      - classifier.md
      - route-test.md
      - testing.md
      - migrations.md
      - migration-tools.md
      - databases.md
      - glossary.md
  - With the runtime:
      - runtime.md
      - library.md
      - Write:
          - applications.md
          - caller-transaction.md
          - consumers.md
          - producers.md
          - publishing.md
          - external-effects.md
      - Run:
          - workers.md
          - relay.md
          - brokers/rabbitmq.md
          - brokers/kafka.md
          - brokers/sqs.md
          - brokers/service-bus.md
          - brokers/nats.md
          - brokers/redis.md
          - brokers/celery.md
          - brokers/webhooks.md
      - Operate:
          - operations.md
          - monitoring.md
          - dead-letters.md
          - incident.md
          - scaling.md
  - Reference:
      - Spec: reference/spec.md
      - Command line: reference/cli.md
      - Python API and files: reference/api.md
      - Error codes: reference/errors.md
      - Standalone packages: reference/standalone.md
      - Guards: reference/guards.md
      - Limits and known issues: reference/limits.md
      - Consumers: reference/consumers.md
      - Messages: reference/messages.md
      - Outbox: reference/outbox.md
      - Applications: reference/applications.md
      - Adoption: reference/adoption.md
      - Migrations: reference/migrations.md
      - Workers: reference/workers.md
      - Brokers: reference/brokers.md
      - Webhooks: reference/webhooks.md
      - Databases: reference/databases.md
      - Operations: reference/operations.md
      - Dead letters: reference/dead-letters.md
      - Performance: reference/performance.md
      - What is tested: reference/tested.md
      - Releases: reference/releases.md
      - CHANGELOG.md
  - Contribute:
      - CONTRIBUTING.md
      - architecture.md
      - reference/development.md
