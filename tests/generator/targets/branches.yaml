# The cases of test_branches.py. Each step changes the previous spec, or at first the test's BASE.
# `legacy` keeps every legacy behavior, and `files` are written before the first step.
- {steps: [{producer: event-grid, broker: {kind: webhook, client: fastapi}, dead_letters: true,
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{dialects: [sqlite], broker: {kind: kafka, client: confluent-kafka, connection: own}}]}
- {steps: [{dialects: [postgresql, sqlite, mariadb], consumers: {credit: {batch: each}, mail: {effect: external, lease: 1m,
            handles: Note, fingerprint: all, result: Note}}, key: {message_id: string(100)}, messages: {Note: {text: text}},
        broker: {kind: none}, dead_letters: {max_failures: 3}, retention: 30d}]}
- {steps: [{dialects: [postgresql], transaction: caller, migrations: none, messages: {Noted: {note: text}}, outbox: {publishes: {
            Noted: {to: notes}}, broker: celery}, flags: []}]}
- {steps: [{dialects: [postgresql, mssql, sqlite, mysql, mariadb], key: kafka, broker: {kind: kafka, client: confluent-kafka,
          time_to_live: 7d, dead_letter_replay: 14d, publisher_retry: 1d}, consumers: [credit, email]}]}
- {steps: [{producer: cloudevents, broker: {kind: webhook, client: flask}, dead_letters: true,
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}], legacy: true}
- {steps: [{extra_columns: {kind: string(50)}, broker: {kind: rabbitmq, client: pika}, messages: {Paid: 'shop.events:Paid'},
        consumers: {credit: {handles: Paid}}}]}
- {steps: [{runtime: none, dialects: [postgresql], transaction: caller, key: {message_id: string(100)}, consumers: {credit: {batch: whole}}}]}
- {steps: [{app: {metadata: 'shop.db:Base.metadata'}}]}
- {steps: [{runtime: none, dialects: [postgresql], table: {schema: shop}, extras: [service_session, simulate_commits]}]}
- {steps: [{dialects: [sqlite], producer: cloudevents, broker: {kind: rabbitmq, client: pika}, messages: {Paid: {amount: int},
          Refunded: {amount: int, reason: 'string?'}}, consumers: {ledger: {handles: {paid: Paid, refunded: Refunded}, ignore: [
              customer.*], batch: whole}}}]}
- {steps: [{consumers: {mail: {effect: external, lease: 1m}}, broker: {kind: webhook, client: fastapi},
        dead_letters: true, retention: 30d}]}
- {steps: [{dialects: [mariadb, postgresql, sqlite], runtime: none, table: Eingänge, key: cloudevents}, {extra_columns: {
          event_type: string(50)}}]}
- {steps: [{app: {sessions: 'shop.db:engine', session_class: 'sqlmodel:Session', context: 'shop.app:delivery_context'},
        consumers: {credit: {batch: each}}, broker: {kind: celery, client: celery}, dead_letters: {max_failures: 5}}]}
- {steps: [{dialects: [sqlite], runtime: none, transaction: caller, app: {metadata: 'shop.models:Base.metadata'}, table: {
          name: seen, was: seen}, key: {message_id: string(80)}}]}
- {steps: [{dialects: [sqlite], key: {message_id: string(300)}, fallback: kafka, dead_letters: true, retention: 60d, broker: {
          kind: kafka, client: confluent-kafka, lock_duration: 5m, time_to_live: 7d, segment: 1d, compacted: true, dead_letter_replay: 0d,
          publisher_retry: 0d}, seed: {table: effects, page_by: n, key: {message_id: n}, consumer: '''credit''', processed: 1
            = 1}}, {broker: {kind: kafka, client: confluent-kafka, epoch: '2'}}], legacy: true}
- {steps: [{dialects: [sqlite], messages: {Row: {id: string, shop: int, at: {type: bigint, from: property.offset}}}, broker: {
          kind: kafka, client: confluent-kafka}, consumers: {credit: {handles: Row, ignore_older: {entity: [id, shop], version: at,
              carries: state}}}}]}
- {steps: [{dialects: [mssql], runtime: none, drivers: [mssql-python], extra_columns: {event_type: string(50)}, retention: 30d,
        table: Our inbox, key: {message_id: {type: bytes(16), fixed_length: true}, b: digest, c: ascii(9)}}]}
- {steps: [{dialects: [postgresql], table: {partition: {by: message_id}}}]}
- {steps: [{dialects: [sqlite], api: async, producer: cloudevents,
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}},
        broker: {kind: azure-service-bus, client: azure-servicebus,
          connection: own}}]}
- {steps: [{dialects: [sqlite], runtime: library, migrations: none, dead_letters: {max_failures: 5}, decoder: own, messages: {
          Credited: {amount: int}}, outbox: {broker: own, publishes: {Credited: {to: credits}}}, flags: []}]}
- {steps: [{dialects: [postgresql], producer: svix, broker: {kind: webhook, client: fastapi}, dead_letters: true, consumers: {
          billing: {stored_as: credit, handles: {'*': Event}}}, messages: {Event: 'builtins:dict'}, table: {schema: per-tenant}}]}
- {steps: [{dialects: [mysql, postgresql], messages: {Paid: {id: string, shop: int, version: int, blob: 'reference?'}, Done: {
            ok: bool}}, api: async, table: {schema: shop}, retention: 30d, broker: {kind: rabbitmq, client: faststream,
          connection: own}, outbox: {publishes: {Done: {to: done}}}}]}
- {steps: [{dialects: [sqlite], consumers: {single: {}, batched: {batch: each}, upsert: {effect: natural}}, broker: {kind: sqs,
          client: lambda}, producer: {preset: eventbridge, content: body}, dead_letters: true}]}
- {steps: [{dialects: [postgresql], consumers: {credit: {}, mail: {effect: external, lease: 1m}}, broker: {kind: none},
        retention: 30d, key: {tenant: string(40), message_id: uuid}, table: {distribute: {by: tenant, colocate_with: accounts}}}]}
- {steps: [{migrations: {database: engine1}, table: {name: seen, was: seen}, flags: []}], files: {alembic.ini: '[alembic]

        script_location = alembic

        ', alembic/versions/.keep: '', alembic/env.py: 'context.run_migrations(engine_name=name)

        '}}
- {steps: [{dialects: [sqlite], messages: {Credited: {account: string, amount: int}}, telemetry: true, app: {context: 'tests.runtime.outbox.commands.context:context'},
        outbox: {broker: own, publishes: {Credited: {to: credits, key: account}}}}]}
- {steps: [{dialects: [postgresql], runtime: none, transaction: caller, extras: [service_session], retention: 30d}], legacy: true}
- {steps: [{dialects: [sqlite], producer: s3, broker: {kind: sqs, client: boto3}, dead_letters: true,
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{transaction: caller, runtime: library, package: src/orders_inbox}]}
- {steps: [{dialects: [postgresql], runtime: none, drivers: [psycopg2], table: Eingänge, key: {a: digest, b: {type: bytes(16),
            fixed_length: true}}}, {uniqueness: alternate-key}]}
- {steps: [{dialects: [sqlite], api: async, broker: {kind: dramatiq, client: dramatiq}, dead_letters: {max_failures: 3}}]}
- {steps: [{decoder: own, extra_columns: {kind: string(50)}, dead_letters: true, producer: {key: {message_id: header.id},
          type: body.type}, broker: {kind: kafka, client: confluent-kafka}, messages: {Paid: {cents: int}, Gone: {id: {
              type: string, from: key.id}}}, consumers: {credit: {handles: {paid: Paid}, tombstones: Gone}}}]}
- {steps: [{dialects: [mssql], runtime: none, transaction: caller, drivers: [pymssql], mssql: {online: true}, key: {message_id: ascii(50)}},
      {key: {message_id: ascii(50), added: {type: ascii(9), backfill: main}}}]}
- {steps: [{producer: cloudevents, broker: {kind: webhook, client: fastapi}, dead_letters: true, messages: {Paid: {receipt: reference}},
        consumers: {credit: {handles: {'*': Paid}}}}], legacy: true}
- {steps: [{consumers: {credit: {}, report: {batch: whole}, card: {effect: external, lease: 1m, on_unknown: retry, idempotency_window: 24h}},
        broker: {kind: rabbitmq, lock_duration: 30m}}]}
- {steps: [{dialects: [sqlite], key: {message_id: bytes(16)}, broker: {kind: azure-service-bus, client: azure-servicebus,
          connection: own, lock_duration: 1m, max_deliveries: 5, time_to_live: 14d, dead_letter_replay: 0d, publisher_retry: 0d}}]}
- {steps: [{consumers: {credit: {handles: Measured}}, key: {message_id: string(100)}, producer: {each: body.events, key: {
            message_id: body.id}}, broker: {kind: webhook, client: flask}, messages: {Measured: 'contracts:Measured.model_validate_json'},
        outbox: {broker: own, publishes: {Measured: {to: measurements}}}}]}
- {steps: [{dead_letters: {max_failures: 3}}, {key: {message_id: uuid, tenant: {type: ascii(20), backfill: main}}}, {flags: [
          --settled]}, {key: {message_id: uuid}}]}
- {steps: [{api: async, messages: {CreditRequested: {account_id: uuid, amount: 'decimal(18, 2)', note: 'text?'}}, consumers: {
          credit: {handles: CreditRequested}, email: {}}, broker: {kind: nats, client: faststream}, dead_letters: true}]}
- {steps: [{dialects: [postgresql], api: async, key: {event_id: string(100)}, producer: {each: body.events, key: {event_id: body.id},
          type: body.type}, decoder: own, broker: {kind: redis, client: faststream}, retention: 30d, messages: {Paid: {
            amount: int, tenant: {type: 'string?', from: header.tenant}}, Refunded: {amount: int, reason: 'string?'}}, consumers: {
          ledger: {handles: {paid: Paid, refunded: Refunded}, ignore: [customer.*], fingerprint: [amount], batch: each},
          receipts: {handles: {paid: Paid}, ignore: ['*'], effect: external, lease: 1m}}, dead_letters: true, telemetry: true}]}
- {steps: [{transaction: caller, api: async, consumers: [credit, audit]}]}
- {steps: [{dialects: [postgresql], api: async, key: {object: digest, version: digest}, producer: {each: body.Records, key: {
            object: body.s3.object.key, version: body.s3.object.versionId}}, broker: {kind: sqs, client: lambda}, dead_letters: true,
        consumers: [index]}]}
- {steps: [{consumers: {credit: {}, mail: {effect: external, lease: 1m}}, broker: {kind: none}, retention: 30d, names: {
          state: status}}, {transaction: caller, consumers: [credit], broker: null, names: null}]}
- {steps: [{dialects: [postgresql], transaction: caller, naming: ef-core}], legacy: true}
- {steps: [{runtime: none, dialects: [sqlite, postgresql, mssql], api: sync, transaction: managed, uniqueness: alternate-key,
        naming: ef-core, drivers: [mssql-python, pg8000, sqlite3], key: kafka, extra_columns: {
          event_type: string(100)}, extras: []}, {names: {consumer: handler, received_at: Created}}]}
- {steps: [{dialects: [sqlite], producer: stripe, broker: {kind: webhook, client: flask}, dead_letters: true, consumers: {
          billing: {stored_as: credit, handles: {'*': Event}}}, messages: {Event: 'builtins:dict'},
        app: {sessions: 'shop.models:Sessions', context: 'shop.models:context', session_class: 'shop.models:MySession'}}]}
- {steps: [{dialects: [mssql, sqlite], consumers: {credit: {stored_as: 入金}}, table: einträge, retention: 30d, dead_letters: {
          max_failures: 3}, key: {message_id: string(100)}}]}
- {steps: [{dialects: [sqlite], app: {sessions: 'shop:db.session', flask: 'wsgi:app'}, consumers: {publish: {batch: each}}}]}
- {steps: [{dialects: [sqlite], app: {sessions: 'shop:db.session', flask: 'wsgi:app'}, broker: {kind: webhook, client: flask},
        dead_letters: true}]}
- {steps: [{runtime: none, dialects: [mysql], flags: []}], files: {alembic.ini: '[alembic]

        script_location = alembic

        ', alembic/versions/.keep: '', alembic/env.py: 'connection.execution_options(schema_translate_map=schemas)

        '}}
- {steps: [{dialects: [sqlite], key: {event_id: uuid}, broker: {kind: sqs, client: boto3, connection: own, lock_duration: 1m,
          max_deliveries: 5, time_to_live: 4d, dead_letter_replay: 0d, publisher_retry: 0d}}]}
- {steps: [{dead_letters: {max_failures: 3}, key: {message_id: string(50)}}, {key: {event_id: {type: string(50), was: message_id}}}]}
- {steps: [{dialects: [postgresql], table: {schema: per-tenant}, seed: {table: effects, page_by: n, key: {message_id: n},
          consumer: '''credit''', processed: 1 = 1}}, {table: {schema: per-tenant, name: seen, was: inbox}}]}
- {steps: [{dialects: [postgresql, sqlite, mysql, mariadb], consumers: {lend: {handles: Loan}, trust: {handles: Unchecked}},
        broker: {kind: kafka, client: confluent-kafka}, messages: {Loan: 'x:Loan', Lent: 'x:Lent', Unchecked: 'x:Loan.model_validate_json'},
        outbox: {publishes: {Loan: {to: loans}, Lent: {to: loans}}}}]}
- {steps: [{dialects: [sqlite], migrations: none, api: sync, broker: {kind: webhook, client: flask}, producer: shopify,
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}},
        flags: []}]}
- {steps: [{dialects: [mssql, postgresql], consumers: {billing: {handles: Order, result: Order, fast_path: true, fingerprint: [
              name], stored_as: Invoicing}, shipping: {handles: Order, ignore_older: {entity: name, version: version, carries: state}},
          email: {handles: Order, effect: external, lease: 1m}, sms: {handles: Order, effect: external, lease: 1m, on_unknown: retry,
            idempotency_window: 24h}, search: {handles: Order, effect: natural}, report: {handles: Order, batch: whole}},
        messages: {Order: {name: string, version: bigint}}, broker: {kind: azure-service-bus, lock_duration: 5m, max_deliveries: 10,
          time_to_live: 14d, dead_letter_replay: 30d, publisher_retry: 7d}, retention: 36500d, dead_letters: {max_failures: 1}}]}
- {steps: [{dialects: [sqlite], producer: slack, broker: {kind: webhook, client: fastapi}, dead_letters: true, consumers: {
          billing: {stored_as: credit}}, api: async}]}
- {steps: [{dialects: [sqlite], migrations: {branch: orders}}]}
- {steps: [{dialects: [postgresql, mysql], messages: {Paid: {id: string, shop: int, version: int, blob: 'reference?'}, Done: {
            ok: bool}}, table: {schema: shop}, retention: 30d, broker: {kind: rabbitmq, client: pika, connection: own, lock_duration: 30m,
          max_deliveries: 5, time_to_live: 1d, dead_letter_replay: 0d, publisher_retry: 0d}, outbox: {publishes: {Done: {
              to: done}}}}], legacy: true}
- {steps: [{key: {message_id: string(128)}, consumers: [credit, email], broker: {kind: azure-service-bus, client: azure-servicebus,
          sessions: true}, dead_letters: {max_failures: 5}}]}
- {steps: [{dialects: [sqlite], table: {name: seen, was: seen}}]}
- {steps: [{runtime: none, app: {metadata: 'shop.models:Base.metadata'}}]}
- {steps: [{messages: {InvoiceScanned: {number: string, scan: reference}}, consumers: {archive: {handles: InvoiceScanned,
            fingerprint: all}}, broker: {kind: rabbitmq, client: pika}, dead_letters: true}]}
- {steps: [{producer: github, broker: {kind: webhook, client: flask}, dead_letters: true, messages: {Push: {ref: string,
            after: string}}, consumers: {builds: {handles: {push: Push}, ignore: ['*']}}}]}
- {steps: [{messages: {Noted: {note: text}, Billed: {note: text}, Paid: {note: text}}, outbox: {broker: celery, celery_app: 'tasks:app',
          publishes: {Paid: {to: tasks.pay}, Noted: {to: tasks.note}}}}]}
- {steps: [{dialects: [postgresql], messages: {Paid: {id: string, shop: int, version: int, blob: 'reference?'}, Done: {
            ok: bool}}, app: {sessions: 'shop.models:Sessions', context: 'shop.models:context', session_class: 'shop.models:MySession'},
        api: async, key: {message_id: {type: bytes(16), fixed_length: true}}, broker: {kind: none}, retention: 30d, consumers: {
          credit: {}, report: {batch: whole, handles: Paid}, mail: {effect: external, lease: 1m, handles: Paid}}}]}
- {steps: [{dialects: [sqlite], consumers: [credit, email], transaction: caller}]}
- {steps: [{dialects: [postgresql, mariadb], consumers: {retry: {effect: external, lease: 1m, on_unknown: retry}}, table: {
          schema: per-tenant}, key: {message_id: string(100)}, broker: {kind: none}, retention: 30d}]}
- {steps: [{broker: {kind: celery, client: celery}, dead_letters: {max_failures: 3}}]}
- {steps: [{key: {message_id: bytes(16)}, broker: {kind: kafka, client: confluent-kafka}}]}
- {steps: [{messages: {CreditRequested: {account_id: uuid, amount: 'decimal(18, 2)', note: 'text?'}}, consumers: {credit: {
            handles: CreditRequested}, email: {}}, broker: {kind: dramatiq, client: dramatiq}, dead_letters: {max_failures: 5}}]}
- {steps: [{runtime: none, dialects: [mysql], table: {schema: shop}, flags: []}], files: {alembic.ini: '[alembic]

        script_location = alembic

        ', alembic/versions/.keep: '', alembic/env.py: 'connection.execution_options(schema_translate_map=schemas)

        '}}
- {steps: [{dialects: [postgresql, mssql], table: {schema: per-tenant}, consumers: [credit, email]}]}
- {steps: [{dialects: [mssql], naming: ef-core, uniqueness: alternate-key, consumers: [credit, email]}]}
- {steps: [{dialects: [postgresql, mssql, mysql, mariadb], table: {schema: messaging}, consumers: [credit, email]}]}
- {steps: [{api: async, app: {sessions: 'shop.db:engine', session_class: 'sqlmodel.ext.asyncio.session:AsyncSession', context: 'shop.app:delivery_context'},
        messages: {CreditRequested: 'sqlmodel:SQLModel.model_validate'}, consumers: {credit: {handles: CreditRequested}},
        broker: {kind: dramatiq, client: dramatiq}, dead_letters: true}]}
- {steps: [{dialects: [sqlite], api: async, producer: cloudevents,
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}},
        broker: {kind: redis, client: faststream, connection: own}}]}
- {steps: [{dialects: [sqlite], api: async, broker: {kind: redis, client: faststream, connection: own}}], legacy: true}
- {steps: [{dialects: [postgresql], consumers: {credit: {batch: each}}, key: {message_id: string(100)}, table: {distribute: {
            by: message_id}}}]}
- {steps: [{dialects: [sqlite], producer: sns, broker: {kind: webhook, client: fastapi}, dead_letters: true, consumers: {
          billing: {stored_as: credit}}}]}
- {steps: [{dialects: [sqlite], producer: pubsub, broker: {kind: webhook, client: flask}, dead_letters: true, consumers: {
          billing: {stored_as: credit}}}]}
- {steps: [{dialects: [postgresql, mssql, sqlite, mysql, mariadb], key: {message_id: string(100)}, consumers: [credit, email]},
      {names: {dedup_key: once_only}}]}
- {steps: [{runtime: none, dialects: [mysql], api: sync, transaction: managed, uniqueness: alternate-key, naming: ef-core, drivers: [mysqlclient], key: {message_id: bytes(16)}, extra_columns: {event_type: string(100),
          note: string(20)}, app: {metadata: 'shop.models:Base.metadata'}, migrations: {branch: inbox}, consumers: {credit: {
            handles: [Paid, Refunded]}, mail: {handles: Paid}}, messages: {Paid: {id: uuid, amount: decimal, at: 'datetime?',
            tags: [string]}, Refunded: {paid: Paid, raw: json, class: 'string?', note: {type: string, from: noteText}}}}, {table: {schema: schema_t, name: Inbox, was: Inbox}}]}
- {steps: [{key: {message_id: string(100)}, messages: {Credited: 'contracts:Credited'}, outbox: {broker: own, publishes: {
            Credited: {to: credits, key: account}}}}]}
- {steps: [{dialects: [sqlite], api: async, producer: cloudevents,
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}},
        retention: 30d, broker: {kind: nats, client: faststream, connection: own,
          lock_duration: 30s}}], legacy: true}
- {steps: [{runtime: none, api: async, transaction: managed, uniqueness: unique-index, naming: ef-core,
        key: {message_id: bigint}, names: {consumer: group, id: MarkerId, dedup_key: One_Per_Message}, extra_columns: {
          event_type: string(100)}, extras: [scoped_session], app: {metadata: 'shop.models:Base.metadata'}, migrations: none,
        flags: []}, {extra_columns: {event_type: string(200)}}]}
- {steps: [{dialects: [sqlite], consumers: {booking: {stored_as: credit, batch: each, fast_path: true}}, key: {message_id: string(100)},
        broker: {kind: rabbitmq, client: pika, max_deliveries: 4}}]}
- {steps: [{dialects: [postgresql, mssql, sqlite, mysql, mariadb], key: {message_id: string(300)}, fallback: kafka, broker: {
          kind: kafka, epoch: '2'}, retention: 30d, consumers: [credit, email]}]}
- {steps: [{consumers: {credit: {handles: Paid, tombstones: Gone}, email: {}}, messages: {Paid: {id: int}, Gone: {id: {
              type: string, from: key}}}, broker: {kind: kafka, client: confluent-kafka}}]}
- {steps: [{dialects: [sqlite], consumers: {credit: {handles: {'*': Order}, fingerprint: all}, erp: {handles: {'*': Order}, ignore_older: {
              entity: id, version: version, carries: state}}, mail: {handles: {'*': Order}, effect: external, lease: 1m}, audit: {
            handles: {'*': Order}, ignore: [ping]}}, key: {message_id: string(100)}, messages: {Order: {id: string, version: bigint}},
        producer: {type: header.type}, broker: {kind: rabbitmq, client: pika, lock_duration: 30m, max_deliveries: 5}}]}
- {steps: [{dialects: [postgresql], key: {account: string(50), event_id: string(200)}, producer: {each: body.entry.*.changes.*.value.messages,
          each_optional: true, key: {account: whole_body.entry.*.id, event_id: body.id}}, broker: {kind: webhook, client: flask},
        messages: {Received: {text: {type: 'text?', from: text.body}, phone_number_id: {type: string, from: whole_body.entry.*.changes.*.value.metadata.phone_number_id}}},
        consumers: {chat: {handles: Received}}, dead_letters: true}]}
- {steps: [{dialects: [postgresql, sqlite, mysql, mariadb], consumers: {credit: {handles: Order}}, broker: {kind: kafka,
          client: confluent-kafka}, producer: {key: {message_id: header.message_id}}, messages: {Line: {sku: string, price: 'decimal(6,
              2)'}, Empty: {}, Order: {from: string, id: 'uuid?', note: 'text?', count: 'int?', number: 'bigint?', total: 'decimal?',
            weight: 'float?', is_paid: 'bool?', date: 'date?', at: 'datetime?', signature: 'bytes?', details: 'json?', first: 'Line?',
            lines: {type: [Line], optional: true}, tags: {type: ['string?'], optional: true}}, Document: {id: uuid, content: json}},
        outbox: {max_size: 4KiB, source: /orders, publishes: {Order: {to: orders, key: from}, Document: {to: documents,
              key: id}, Empty: {to: pings}}}}]}
- {steps: [{runtime: none, dialects: [mariadb], api: sync, transaction: managed, uniqueness: alternate-key, naming: snake-case,
        drivers: [mariadb], key: {message_id: digest}, table: {schema: schema_s}, names: {consumer: group,
          id: MarkerId, dedup_key: One_Per_Message}, extra_columns: {event_type: string(100), note: string(20)}, extras: [
          service_session], consumers: {credit-v2: {stored_as: 'Shop.Crédit''s:v1%'}, mail: {}}}, {names: {consumer: handler,
          id: MarkerId, dedup_key: One_Per_Message, received_at: Created}}]}
- {steps: [{runtime: none, migrations: {database: engine1}, extra_columns: {kind: string(50)}, flags: []}, {dialects: [
          postgresql, sqlite, mysql]}], files: {alembic.ini: '[alembic]

        script_location = alembic

        ', alembic/versions/.keep: '', alembic/env.py: 'context.run_migrations(engine_name=name)

        '}}
- {steps: [{runtime: none, dialects: [sqlite], api: async, transaction: managed, uniqueness: alternate-key, naming: snake-case,
        key: {message_id: ascii(60)}, table: {name: Order}, names: {consumer: group, id: MarkerId,
          dedup_key: One_Per_Message}, extra_columns: {event_type: string(100)}, extras: [simulate_commits], retention: 30d,
        app: {metadata: 'shop.models:Base.metadata'}, consumers: {credit: {handles: [Paid, Refunded]}, mail: {handles: Paid}},
        messages: {Paid: {id: uuid, amount: decimal, at: 'datetime?', tags: [string]}, Refunded: {paid: Paid, raw: json}}},
      {key: {message_id: ascii(70)}}]}
- {steps: [{dialects: [postgresql], key: {event_id: string(100)}, extra_columns: {event_type: {type: string(100), from: header.type},
          currency: string(3)}, messages: {CreditRequested: {account_id: uuid, amount: 'decimal(18, 2)'}}, consumers: {
          credit: {handles: CreditRequested, batch: each}}, broker: {kind: kafka, client: confluent-kafka}, retention: 30d}]}
- {steps: [{dialects: [postgresql, sqlite, mysql, mariadb], consumers: {credit: {}, retry: {effect: external, lease: 1s,
            on_unknown: retry}, park: {effect: external, lease: 1s}, fail: {effect: external, lease: 1s, on_unknown: fail},
          slow: {effect: external, lease: 60s, on_unknown: retry, idempotency_window: 24h}}, key: {message_id: string(100)},
        broker: {kind: none}, retention: 30d}]}
- {steps: [{runtime: none, dialects: [postgresql], api: sync, transaction: caller, uniqueness: unique-index, naming: snake-case,
        drivers: [pg8000], key: {message_id: uuid}, table: {name: Order}, extra_columns: {event_type: string(100)}, extras: [
          simulate_commits], retention: 30d, app: {metadata: 'shop.models:Base.metadata'}, migrations: {branch: inbox},
        consumers: {credit-v2: {stored_as: 'Shop.Crédit''s:v1%'}, mail: {}}}, {extra_columns: {event_type: string(200)}}]}
- {steps: [{runtime: none, dialects: [mysql, postgresql, mariadb, mssql], api: async, transaction: caller, uniqueness: unique-index,
        naming: snake-case, drivers: [aiomysql, aioodbc, asyncmy, asyncpg], key: {message_id: bytes(16)}, table: {schema: schema_s},
        names: {consumer: group, id: MarkerId, dedup_key: One_Per_Message}, retention: 30d, migrations: none, flags: []},
      {uniqueness: alternate-key, names: {consumer: group, id: MarkerId, dedup_key: One_Per_Event}}]}
- {steps: [{dialects: [postgresql], broker: {kind: kafka, client: confluent-kafka}, key: kafka, producer: {type: body.payload.op,
          content: body.payload}, messages: {CustomerSaved: {id: {type: bigint, from: after.id}, email: {type: string, from: after.email},
            partition: {type: int, from: property.partition}, offset: {type: bigint, from: property.offset}}, CustomerDeleted: {
            id: {type: bigint, from: before.id}, partition: {type: int, from: property.partition}, offset: {type: bigint,
              from: property.offset}}}, consumers: {customers: {handles: {r: CustomerSaved, c: CustomerSaved, u: CustomerSaved,
              d: CustomerDeleted}, tombstones: ignore, ignore_older: {entity: [partition, id], version: offset, carries: state,
              generation: 1}}}, dead_letters: true}]}
- {steps: [{dialects: [postgresql, sqlite, mysql, mariadb], consumers: {single: {handles: {paid: Paid, refunded: Refunded},
            ignore: [customer.*], fingerprint: [id], stored_as: first}, bulk: {handles: {paid: Paid, refunded: Refunded},
            ignore: [customer.*], batch: each}, mail: {handles: {paid: Paid, refunded: Refunded}, ignore: [customer.*],
            effect: external, lease: 1m}}, key: {message_id: string(100)}, producer: {each: body.events, key: {message_id: body.id},
          type: body.type}, broker: {kind: kafka, client: confluent-kafka, lock_duration: 5m}, retention: 30d, telemetry: true,
        messages: {Paid: {id: string, data: 'json?', shop: {type: 'string?', from: header.X-Shop-Token}, topic: {type: 'string?',
              from: property.topic}, customer: {type: 'string?', from: key}}, Refunded: {id: string}}}]}
- {steps: [{key: {event_id: string(100)}, producer: {each: body.events, key: {event_id: body.id}, type: body.type, content: body.data,
          case: camel}, broker: {kind: kafka, client: confluent-kafka}, messages: {Line: {sku: string, unit_price: 'decimal(18,
              2)', weight: 'float?'}, InvoicePaid: {number: bigint, created: datetime(s), due: 'date?', is_final: 'bool?',
            signature: 'bytes?', metadata: 'json?', lines: {type: [Line], from: lines.data}, tags: {type: [string], optional: true},
            customer: {type: 'string?', from: key.customer}, tenant: {type: 'string?', from: header.X-Tenant}, topic: {
              type: 'string?', from: property.topic}}, Receipt: {lines: [Line]}}, consumers: {ledger: {handles: {invoice.paid: InvoicePaid},
            ignore: [customer.*], fingerprint: [number, lines], result: Receipt}, search: {handles: {invoice.paid: InvoicePaid},
            ignore: ['*'], ignore_older: {entity: number, version: created, carries: state}}}, dead_letters: true}]}
- {steps: [{runtime: none, transaction: caller, consumers: {credit: {batch: whole}, email: {}}}, {dialects: [mysql, sqlite, mssql]}]}
- {steps: [{runtime: none, transaction: caller, api: async, dialects: [postgresql], consumers: {credit: {batch: whole}}, key: {
          shop: uuid, ref: digest}, extra_columns: {kind: string(50), source: string(50)}}]}
- {steps: [{transaction: caller, consumers: {credit: {batch: whole}, email: {}}}, {api: async}]}
- {steps: [{dialects: [sqlite], messages: {Paid: {amount: int}}, consumers: {credit: {handles: Paid, fingerprint: all}}, broker: {
          kind: kafka, client: confluent-kafka, lock_duration: 10m}}]}
- {steps: [{runtime: none, dialects: [postgresql], hold_cursor: false, transaction: caller, consumers: {credit: {batch: whole}}}]}
- {steps: [{producer: github, broker: {kind: webhook, client: fastapi, worker: true}, dead_letters: true,
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{producer: github, broker: {kind: webhook, client: flask, worker: true}, dead_letters: true, dialects: [postgresql], table: {schema: per-tenant},
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{dialects: [sqlite], broker: {kind: webhook, client: fastapi}, dead_letters: true, key: {tenant: string(50), event_id: string(99)},
        producer: {preset: github, key: {tenant: property.tenant, event_id: header.X-GitHub-Delivery}},
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{dialects: [sqlite], broker: {kind: webhook, client: flask}, dead_letters: true, key: {tenant: string(50), event_id: string(99)},
        producer: {preset: pubsub, key: {tenant: property.tenant, event_id: body.message.messageId}},
        consumers: [credit]}]}
- {steps: [{dialects: [sqlite], broker: {kind: webhook, client: fastapi}, dead_letters: true, key: {tenant: string(50), event_id: string(99)},
        producer: {preset: shopify, key: {tenant: property.tenant, event_id: header.X-Shopify-Webhook-Id}},
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{dialects: [sqlite], broker: {kind: webhook, client: flask}, dead_letters: true, key: {tenant: string(50), event_id: string(99)},
        producer: {preset: slack, key: {tenant: property.tenant, event_id: body.event_id}},
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{dialects: [sqlite], broker: {kind: webhook, client: fastapi}, dead_letters: true, key: {tenant: string(50), event_id: string(99)},
        producer: {preset: sns, key: {tenant: property.tenant, event_id: body.MessageId}},
        consumers: [credit]}]}
- {steps: [{dialects: [sqlite], broker: {kind: webhook, client: flask}, dead_letters: true, key: {tenant: string(50), event_id: string(99)},
        producer: {preset: svix, key: {tenant: property.tenant, event_id: header.svix-id}},
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{dialects: [sqlite], broker: {kind: webhook, client: fastapi}, dead_letters: true, key: {tenant: string(50), event_id: string(99)},
        producer: {preset: stripe, key: {tenant: property.tenant, event_id: body.id}},
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
- {steps: [{dialects: [sqlite], broker: {kind: webhook, client: flask}, dead_letters: true, key: {tenant: string(50), event_id: string(99)},
        producer: {preset: event-grid, key: {tenant: property.tenant, event_id: body.id}},
        messages: {Event: 'builtins:dict'}, consumers: {credit: {handles: {'*': Event}}}}]}
