"""With the request's own session, a handler has the request's tenant, however that was selected."""

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import CONSUME
from tests.runtime.claims.hold.tenant_ways import LOST_AT_COMMIT, WAYS, Shop, pay


@pytest.mark.parametrize(("driver", "way"), [("pymysql" if way == "use_database" else "psycopg", way) for way in WAYS])
def test_a_call_has_the_tenant_and_a_second_one_has_it_or_raises(app, url, way):
    with Shop(url, app.managed.Marker) as shop, WAYS[way](shop) as db:
        db.execute(sa.select(1))  # as in authentication
        app.deliver(CONSUME, pay, "1", db)
        assert shop.paid() == ["north"]
        if way in LOST_AT_COMMIT:
            with pytest.raises(app.managed.AtomicityError, match="could use another tenant's data"):
                app.deliver(CONSUME, pay, "2", db)
        else:
            app.deliver(CONSUME, pay, "2", db)
        assert shop.paid() == ["north"] * (1 if way in LOST_AT_COMMIT else 2)
