"""Trees and data from released versions are upgraded, and the released code keeps working next to the new code."""

import re

import pytest
import sqlalchemy as sa

from tests.product.upgrades.programs import (
    deliver,
    deliver_in_own_transaction,
    deliver_listed_messages,
    deliver_with_event_type,
    leave_messages_waiting,
    leave_model_waiting,
    leave_traced_messages_waiting,
    message_fields,
    post,
    publish_values,
    relay_values_to_webhook,
    relay_waiting_messages,
    relay_waiting_model,
    replay_all,
    run,
    store_rows,
    stored_event_types,
    stored_letters,
    use_rows,
)
from tests.product.upgrades.upgraded_trees import editable, regenerate, upgraded
from tests.support.library import install_runtime
from tests.support.releases import (
    ALL_TABLES,
    CALLER,
    COLUMN_RENAME,
    COMMITS,
    KEY_CHANGE,
    TABLE_RENAME,
    WEBHOOK_EACH,
    WEBHOOK_OWN_DECODER,
    Tree,
    latest,
    recorded,
    released_path,
    released_tree,
    since,
    version_of,
)


def deploy(released, url):
    """Apply the release's revisions, and return the folder of its code."""
    folder = released_tree(released)
    Tree(folder).migrate(url, "upgrade head")
    return folder


def upgrade(released, url):
    """Migrate the database with the regenerated tree, and return that tree."""
    tree = upgraded(released)
    tree.migrate(url)
    return tree


def on_databases(*pairs):
    """Run a test for each pair of a released tree and a database."""
    return pytest.mark.parametrize(("released", "url"), pairs, indirect=["url"])


@pytest.mark.parametrize("version", COMMITS)
def test_the_lock_file_revisions_and_markers_of_every_release_open(version, sqlite_url):
    """The other tests leave out the releases between the oldest and the latest."""
    released = recorded(version, "all_tables" if version == "0.2" else "key_change")  # 0.2 has no `key_change`.
    old = deploy(released, sqlite_url)
    assert run(deliver, old, sqlite_url, "a") == ["a"]
    tree = upgrade(released, sqlite_url)
    assert run(deliver, tree.root, sqlite_url, "a", "b") == ["b"]


@pytest.mark.parametrize(
    ("released", "contract", "url"),
    [
        (COLUMN_RENAME, ["return_table", "drop_old_name"], "postgresql"),
        (COLUMN_RENAME, ["return_table", "drop_old_name"], "mysql"),
        (latest("column_rename"), ["return_table", "drop_old_name"], "postgresql"),
        (KEY_CHANGE, ["settle_tenant"], "postgresql"),
        (KEY_CHANGE, ["settle_tenant"], "mariadb"),
        (KEY_CHANGE, ["settle_tenant"], "sqlite"),
        (recorded("0.3", "key_change"), ["settle_tenant"], "mysql"),
        (latest("key_change"), ["settle_tenant"], "postgresql"),
        (recorded("0.6", "standalone_key_change"), ["settle_tenant"], "postgresql"),
        (recorded("0.6", "standalone_key_change"), ["settle_tenant"], "mysql"),
        (recorded("0.6", "standalone_key_change"), ["settle_tenant"], "sqlite"),
        (latest("standalone_key_change"), ["settle_tenant"], "postgresql"),
        (TABLE_RENAME, ["drop_old_name"], "mariadb"),
        (latest("table_rename"), ["drop_old_name"], "mariadb"),
    ],
    indirect=["url"],
)
def test_upgrade_during_a_two_release_change(released, contract, url, tmp_path):
    old = deploy(released, url)
    assert run(deliver, old, url, "a") == ["a"]
    tree = editable(upgrade(released, url), tmp_path)
    assert run(deliver, tree.root, url, "a", "b") == ["b"]
    assert run(deliver, old, url, "a", "b", "c") == ["c"]
    for slug in contract:
        tree.generate("--settled")
        assert f"migrations/versions/{tree.lock.head}_orders_{slug}.py" in tree.files()
    tree.migrate(url)
    assert run(deliver, tree.root, url, "a", "b", "c", "d") == ["d"]


@pytest.mark.parametrize(
    ("released", "shares_count", "url"),
    [
        (ALL_TABLES, False, "sqlite"),
        (ALL_TABLES, False, "mysql"),
        (recorded("0.3", "all_tables"), True, "postgresql"),
        (latest("all_tables"), True, "mariadb"),
    ],
    indirect=["url"],
)
def test_claims_versions_and_dead_letters_stay_usable(released, shares_count, url):
    old = deploy(released, url)
    idempotency_key = run(store_rows, old, url, "before")
    tree = upgrade(released, url)
    run(use_rows, tree.root, url, "before", idempotency_key)
    # During a rolling deployment, the released code also gets rows that the new code wrote.
    idempotency_key = run(store_rows, tree.root, url, "after")
    run(use_rows, old, url, "after", idempotency_key, shares_count)


@on_databases(
    (CALLER, "sqlite"),
    (CALLER, "mysql"),
    (latest("caller"), "sqlite"),
    (latest("caller"), "postgresql"),
    (latest("caller"), "mariadb"),
)
def test_markers_of_the_callers_transaction_stay_usable(released, url):
    old = deploy(released, url)
    assert run(deliver_in_own_transaction, old, url, "a", "a") == ["a"]
    tree = upgrade(released, url)
    assert run(deliver_in_own_transaction, tree.root, url, "a", "b") == ["b"]
    assert run(deliver_in_own_transaction, old, url, "a", "b", "c") == ["c"]


@on_databases(
    (recorded("0.7", "extra_column_added"), "sqlite"),
    (latest("extra_column_added"), "postgresql"),
    (recorded("0.7", "standalone_extra_column"), "sqlite"),
    (latest("standalone_extra_column"), "postgresql"),
    (recorded("0.7", "standalone_extra_column_added"), "postgresql"),
    (latest("standalone_extra_column_added"), "sqlite"),
)
def test_an_extra_column_keeps_its_values_and_can_be_widened(released, url, tmp_path):
    old = deploy(released, url)
    assert run(deliver_with_event_type, old, url, "created", "a") == ["a"]
    tree = editable(upgrade(released, url), tmp_path)
    assert run(deliver_with_event_type, tree.root, url, "paid", "a", "b") == ["b"]

    # A revision of this version follows the released ones.
    tree.generate(spec=tree.spec.replace("event_type: string(100)", "event_type: string(200)"))
    tree.migrate(url)
    long_type = "x" * 200
    assert run(deliver_with_event_type, tree.root, url, long_type, "c") == ["c"]
    assert run(deliver_with_event_type, old, url, "refunded", "a", "b", "c", "d") == ["d"]
    assert run(stored_event_types, tree.root, url) == {"a": "created", "b": "paid", "c": long_type, "d": "refunded"}


@pytest.mark.parametrize(
    ("name", "old_check"),
    [("key_widened_and_swapped", "FROM sys.indexes"), ("sqlite_key_widened", "long_message_id")],
)
def test_released_key_changes_keep_the_checks_that_new_ones_lack(name, old_check, sqlite_url, tmp_path):
    def history():
        return {path: text for path, text in tree.files().items() if re.search(r"versions/|/\d{4}_", path)}

    tree = Tree.copy_of(recorded("0.24", name), tmp_path)
    released, head = history(), tree.lock.head
    suffixes = {path.rpartition(".")[2] for path, text in released.items() if head in path and old_check in text}
    assert suffixes == {"py", "sql"}
    for command in ("regenerate", "check"):
        answer = tree.inboxgen(command)
        assert answer.code == 0, answer.output
        assert (history(), tree.lock.head) == (released, head)
    tree.migrate(sqlite_url, "upgrade head", "downgrade -1", "upgrade head", "check")


@on_databases(
    (recorded("0.8", "standalone_extra_column_removed"), "sqlite"),
    (recorded("0.8", "standalone_extra_column_removed"), "mysql"),
    (latest("standalone_extra_column_removed"), "postgresql"),
    (latest("standalone_extra_column_removed"), "mariadb"),
)
def test_a_pending_removal_of_a_column_is_settled_after_the_upgrade(released, url, tmp_path):
    def has_region():
        columns = sa.inspect(sa.create_engine(url, poolclass=sa.NullPool)).get_columns("inbox")
        return "region" in {column["name"] for column in columns}

    # The release widened `event_type`, and then removed `region` from the spec.
    old = deploy(released, url)
    long_type = "x" * 100
    assert run(deliver_with_event_type, old, url, long_type, "a") == ["a"]
    tree = editable(upgrade(released, url), tmp_path)
    assert has_region()

    tree.generate("--settled")
    tree.migrate(url)
    assert not has_region()
    assert run(deliver_with_event_type, tree.root, url, "paid", "a", "b") == ["b"]
    assert run(deliver_with_event_type, old, url, "refunded", "a", "b", "c") == ["c"]
    assert run(stored_event_types, tree.root, url) == {"a": long_type, "b": "paid", "c": "refunded"}


@on_databases(
    (WEBHOOK_EACH, "mysql"),
    (recorded("0.4", "webhook_each"), "mariadb"),
    (latest("webhook_each"), "sqlite"),
    (WEBHOOK_OWN_DECODER, "postgresql"),
)
def test_stored_items_of_a_webhook_are_replayed_or_resent(released, url):
    good, dead, resent, replayed = ({"id": name} for name in ("good", "dead", "resent", "replayed"))
    keyless = {"note": "no id"}
    old = deploy(released, url)
    assert run(post, old, url, [good, dead, keyless], [dead]) == (503, [good])
    assert run(post, old, url, [good, dead, keyless], [dead]) == (204, [])
    assert run(post, old, url, [good, resent], [resent]) == (503, [])
    assert [state for state, _ in run(stored_letters, old, url)] == ["dead", "dead", "failing"]

    tree = upgrade(released, url)
    assert run(post, tree.root, url, [good, resent]) == (204, [resent])
    assert run(replay_all, tree.root, url) == (1, [dead])
    ((state, body),) = run(stored_letters, tree.root, url)
    assert state == "dead"
    assert keyless in body["events"]

    # During a rolling deployment, the released code also gets rows that the new code wrote.
    assert [run(post, tree.root, url, [good, replayed], [replayed])[0] for _ in range(2)] == [503, 204]
    if released == WEBHOOK_OWN_DECODER:
        # The commands of 0.3 cannot read a shared body, and must leave its rows alone.
        assert run(replay_all, old, url) == (1, [])
        assert run(replay_all, tree.root, url) == (1, [replayed])
    else:
        assert run(replay_all, old, url) == (1, [replayed])
    assert run(stored_letters, old, url) == [(state, body)]


@on_databases(
    (recorded("0.4", "webhook_own_decoder"), "postgresql"),
    (latest("webhook_own_decoder"), "sqlite"),
)
def test_items_that_share_a_body_are_replayed_by_either_release(released, url):
    old = deploy(released, url)

    def store(folder, *ids):
        items = [{"id": name} for name in ids]
        assert [run(post, folder, url, items, items)[0] for _ in range(2)] == [503, 204]
        assert [body for _, body in run(stored_letters, folder, url) if body] == [{"events": items}]
        return items

    before = store(old, "a", "b")
    tree = upgrade(released, url)
    assert run(replay_all, tree.root, url) == (0, before)
    after = store(tree.root, "c", "d")
    assert run(replay_all, old, url) == (0, after)
    assert run(stored_letters, tree.root, url) == []


@on_databases(
    (recorded("0.5", "outbox"), "postgresql"),
    (recorded("0.5", "outbox"), "mariadb"),
    (latest("outbox"), "sqlite"),
    (latest("outbox"), "mysql"),
)
def test_waiting_outbox_rows_are_sent_by_either_release(released, url):
    old = deploy(released, url)
    failed_attempt = run(leave_messages_waiting, old, url)
    tree = upgrade(released, url)
    run(relay_waiting_messages, tree.root, url, failed_attempt)
    failed_attempt = run(leave_messages_waiting, tree.root, url)
    run(relay_waiting_messages, old, url, failed_attempt)


@pytest.mark.parametrize("released", since("0.6", "outbox_traced"))
def test_stored_trace_headers_are_sent_by_either_release(released, sqlite_url):
    pytest.importorskip("opentelemetry.trace")
    old = deploy(released, sqlite_url)
    tree = upgrade(released, sqlite_url)
    for publisher, relay in ((old, tree.root), (tree.root, old)):
        failed_attempt = run(leave_traced_messages_waiting, publisher, sqlite_url)
        headers = failed_attempt["headers"]
        assert (headers["traceparent"], headers["baggage"]) == (f"00-{1:032}-{2:016}-00", "tenant=north")
        run(relay_waiting_messages, relay, sqlite_url, failed_attempt)


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
@pytest.mark.parametrize("released", since("0.13", "outbox_model"))
def test_a_waiting_pydantic_model_is_sent_by_either_release(released, url):
    old = deploy(released, url)
    run(leave_model_waiting, old, url)
    tree = upgrade(released, url)
    released_body = run(relay_waiting_model, tree.root, url)
    run(leave_model_waiting, tree.root, url)
    assert run(relay_waiting_model, old, url) == released_body


@pytest.mark.parametrize("released", since("0.14", "json_mode"))
def test_json_mode_keeps_a_float_between_releases(released, sqlite_url):
    old = deploy(released, sqlite_url)
    # Without JSON mode, this would arrive as Decimal("0.1"), which does not equal the float.
    values = {"rate": 0.1}
    run(publish_values, old, sqlite_url, "a", values)
    tree = upgrade(released, sqlite_url)
    assert run(relay_values_to_webhook, tree.root, sqlite_url) == [values]
    run(publish_values, tree.root, sqlite_url, "b", values)
    assert run(relay_values_to_webhook, old, sqlite_url) == [values]


@pytest.mark.parametrize("released", since("0.13", "package_rename"))
def test_the_import_of_a_renamed_package_is_changed_after_the_upgrade(released, sqlite_url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    env = tree.root / "migrations/env.py"
    before = env.read_text()
    assert "from old_inbox.models import" in before
    # This run rewrites the lock file, which is the only record of the old name.
    tree.generate()
    assert env.read_text() == before
    tree.generate("--configure")
    assert env.read_text() == before.replace("old_inbox", "orders_inbox")
    assert tree.inboxgen("check").code == 0
    tree.migrate(sqlite_url)
    assert run(deliver, released_tree(released), sqlite_url, "a") == ["a"]
    assert run(deliver, tree.root, sqlite_url, "a", "b") == ["b"]


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
@pytest.mark.parametrize("released", since("0.5", "library"), ids=version_of)
def test_a_library_tree_is_upgraded_with_its_runtime(released, url, tmp_path):
    version = version_of(released)
    old = Tree.copy_of(released, tmp_path / "old")
    install_runtime(old.root, source=released_path(recorded(version, "runtime")))
    old.migrate(url, "upgrade head")
    idempotency_key = run(store_rows, old.root, url, "before")
    failed_attempt = run(leave_messages_waiting, old.root, url)

    new = Tree.copy_of(released, tmp_path / "new")
    install_runtime(new.root)
    mismatch = f"ImportError: orders_inbox needs inboxgen's runtime {version}.0+"
    with pytest.raises(RuntimeError, match=re.escape(mismatch)):
        run(deliver, new.root, url, "a")
    regenerate(new)
    new.migrate(url)
    run(use_rows, new.root, url, "before", idempotency_key)
    run(relay_waiting_messages, new.root, url, failed_attempt)

    idempotency_key = run(store_rows, new.root, url, "after")
    run(use_rows, old.root, url, "after", idempotency_key)


@on_databases(
    (recorded("0.10", "spellings"), "sqlite"),
    (latest("spellings"), "sqlite"),
    (recorded("0.10", "standalone_spellings"), "sqlite"),
    (latest("standalone_spellings"), "postgresql"),
)
def test_other_spellings_and_a_list_in_handles_keep_their_meaning(released, url):
    old = deploy(released, url)
    assert run(deliver_listed_messages, old, url, "a") == ["Credited", "Reversed"]
    # A spelling that meant another table, key or index would add a revision, which `upgrade` rejects.
    tree = upgrade(released, url)
    assert run(deliver_listed_messages, tree.root, url, "a") == []
    assert run(deliver_listed_messages, tree.root, url, "b") == ["Credited", "Reversed"]
    assert run(deliver_listed_messages, old, url, "b") == []
    assert run(message_fields, tree.root, url) == run(message_fields, old, url)


@pytest.mark.parametrize("released", [KEY_CHANGE, ALL_TABLES, recorded("0.3", "all_tables"), CALLER])
def test_modules_that_moved_are_removed_unless_edited(released, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    guards = tree.root / "orders_inbox/guards.py"
    original = guards.read_text()
    guards.write_text(f"{original}EDITED = True\n")
    before = tree.files()
    refused = tree.new(tree.spec)
    assert "orders_inbox/guards.py" in refused.output
    assert "R408" in refused.output
    assert tree.files() == before

    guards.write_text(original)
    assert "delete orders_inbox/guards.py" in tree.generate()
    locked = {entry.path for entry in tree.lock.entries}
    assert {path for path in tree.files() if path.startswith("orders_inbox/")} <= locked


@pytest.mark.parametrize("url", ["postgresql", "mariadb"], indirect=True)
@pytest.mark.parametrize(("is_new", "start"), [(False, "A handled message"), (True, "Processed messages")])
def test_only_a_new_tree_gets_the_plain_comment(is_new, start, url, tmp_path):
    spec = Tree(released_tree(CALLER)).spec + "runtime: copy\n"
    tree = Tree(tmp_path) if is_new else Tree.copy_of(CALLER, tmp_path)
    tree.generate("--init-alembic", spec=spec)
    tree.generate(spec=spec.replace("postgresql, ", "").replace(", mariadb", ""))
    tree.generate(spec=spec)
    assert tree.revisions() == ["create_inbox"]
    tree.migrate(url)
    comment = sa.inspect(sa.create_engine(url, poolclass=sa.NullPool)).get_table_comment("inbox")
    assert comment["text"].startswith(start)
