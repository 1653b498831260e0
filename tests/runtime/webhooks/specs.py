"""The webhook specs that several test modules deploy."""

KEY = "key: {message_id: string(100)}\n"
REQUESTS_SPEC = KEY + "dead_letters: true\nlimits: {body: 1KiB}"
ID = {"message-id": "m"}
WIRING_SPEC = "key: {message_id: string(100)}\ndead_letters: {max_failures: 1}\napp: {}"
