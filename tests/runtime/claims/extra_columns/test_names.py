"""An extra column can have the name of anything that the generated code uses, unless the spec is rejected."""

import pytest

from tests.runtime.claims.extra_columns.harness import SPEC, WAYS, Deliverer
from tests.support.databases import database
from tests.support.generated import generated

# Parameters of the statements, and names in the bodies of `MessageKey` and `Marker`.
NAMES = [
    "new_state",
    "new_token",
    "seconds",
    "claim_idempotency_key",
    "value0",
    "dict",
    "object",
    "self",
    "key",
    "type",
    "mysql",
    "TIMESTAMP",
    "Base",
    "place",
]


@pytest.mark.parametrize("server", ["postgresql", "mysql"])
def test_names_that_could_clash(server, engine_on, tmp_path):
    engine_on(server)
    spec = SPEC.replace("class: string(5)", ", ".join(f"{name}: string(30)" for name in ("class", *NAMES)))
    spec = spec.replace("names: {", "names: {claim_idempotency_key: their_key, ")
    with database(server, generated(spec + WAYS["consume"]), tmp_path) as engine:
        for way in ("consume", "batch", "external", "claim", "standalone claim"):
            inbox = Deliverer(engine, way, spec=spec)
            keys = [inbox.package.MessageKey(message_id=f"{way} {n}", **{name: name for name in NAMES}) for n in "ab"]
            assert inbox.deliver(*keys, *keys) == [True, True, False, False]
            assert [inbox.stored(*keys, field=name) for name in NAMES] == [[name] * 2 for name in NAMES]
