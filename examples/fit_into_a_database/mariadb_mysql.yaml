# MySQL and MariaDB only, with a wide range of message field types.
inbox: mariadb_mysql
dialects: [mysql, mariadb]
messages:
  Everything:
    a_uuid: uuid
    a_string: string
    a_text: text
    an_int: int
    a_bigint: bigint
    a_decimal: decimal
    money: decimal(18, 2)
    a_bool: bool
    a_date: date
    a_datetime: datetime
    some_bytes: bytes
    some_json: json
    maybe: datetime?
consumers:
  everything: {handles: Everything}
runtime: copy
