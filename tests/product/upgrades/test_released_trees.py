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
from tests.support.library import install_runtime
from tests.support.releases import (
    ALL_TABLES,
    CALLER,
    COLUMN_RENAME,
    COMMITS,
    KEY_CHANGE,
    WEBHOOK_EACH,
    WEBHOOK_OWN_DECODER,
    Tree,
    oldest_and_latest,
    recorded,
    recorded_since,
    released_path,
    released_tree,
    version_of,
)


def upgrade(tree, url):
    """Regenerate and migrate, and check that this adds at most an upgrade revision to the history."""
    lock = tree.lock
    files = tree.files()
    protected = {entry.path: files[entry.path] for entry in lock.entries if entry.kind != "derived"}
    revisions = tree.revisions()
    output = tree.generate()
    if lock.features.upgraded:  # 0.3 has every schema upgrade so far.
        assert (tree.revisions(), tree.lock.head) == (revisions, lock.head)
    else:
        assert "Migrate first" in output
        assert tree.revisions() == [*revisions, "upgrade_schema"]
    assert protected.items() <= tree.files().items()
    assert tree.lock.unsettled == lock.unsettled
    assert tree.inboxgen("check").code == 0
    tree.migrate(url)


@pytest.mark.parametrize("version", COMMITS)
def test_the_lock_file_revisions_and_markers_of_every_release_open(version, sqlite_url, tmp_path):
    """By default, the other tests leave out the releases between the oldest and the latest."""
    released = recorded(version, "all_tables" if version == "0.2" else "key_change")  # 0.2 has no `key_change`.
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(sqlite_url, "upgrade head")
    assert run(deliver, released_tree(released), sqlite_url, "a") == ["a"]
    upgrade(tree, sqlite_url)
    assert run(deliver, tree.root, sqlite_url, "a", "b") == ["b"]


@pytest.mark.parametrize(
    ("released", "contract", "url"),
    oldest_and_latest(
        [
            *(
                (name, ["return_table", "drop_old_name"], "postgresql")
                for name in recorded_since("0.1", "column_rename")
            ),
            (COLUMN_RENAME, ["return_table", "drop_old_name"], "mysql"),
            *((name, ["settle_tenant"], "postgresql") for name in recorded_since("0.1", "key_change")),
            (KEY_CHANGE, ["settle_tenant"], "mariadb"),
            (KEY_CHANGE, ["settle_tenant"], "sqlite"),
            (recorded("0.3", "key_change"), ["settle_tenant"], "mysql"),
            (recorded("0.3", "key_change"), ["settle_tenant"], "sqlite"),
            (recorded("0.4", "key_change"), ["settle_tenant"], "mariadb"),
            (recorded("0.4", "key_change"), ["settle_tenant"], "sqlite"),
            *((name, ["settle_tenant"], "postgresql") for name in recorded_since("0.6", "standalone_key_change")),
            (recorded("0.6", "standalone_key_change"), ["settle_tenant"], "mysql"),
            (recorded("0.6", "standalone_key_change"), ["settle_tenant"], "sqlite"),
            *((name, ["drop_old_name"], "mariadb") for name in recorded_since("0.2", "table_rename")),
        ]
    ),
    indirect=["url"],
)
def test_upgrade_during_a_two_release_change(released, contract, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(url, "upgrade head")
    assert run(deliver, released_tree(released), url, "a") == ["a"]
    upgrade(tree, url)
    assert run(deliver, tree.root, url, "a", "b") == ["b"]
    assert run(deliver, released_tree(released), url, "a", "b", "c") == ["c"]
    for slug in contract:
        tree.generate("--settled")
        assert f"migrations/versions/{tree.lock.head}_orders_{slug}.py" in tree.files()
    tree.migrate(url)
    assert run(deliver, tree.root, url, "a", "b", "c", "d") == ["d"]


@pytest.mark.parametrize(
    ("released", "shares_count"),
    oldest_and_latest([(ALL_TABLES, False), *((name, True) for name in recorded_since("0.3", "all_tables"))]),
)
@pytest.mark.reduced_matrix
def test_claims_versions_and_dead_letters_stay_usable(released, shares_count, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(url, "upgrade head")
    idempotency_key = run(store_rows, released_tree(released), url, "before")
    upgrade(tree, url)
    run(use_rows, tree.root, url, "before", idempotency_key)
    # During a rolling deployment, the released code also gets rows that the new code wrote.
    idempotency_key = run(store_rows, tree.root, url, "after")
    run(use_rows, released_tree(released), url, "after", idempotency_key, shares_count)


@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.3", "caller")))
@pytest.mark.reduced_matrix("sqlite-*")
def test_markers_of_the_callers_transaction_stay_usable(released, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(url, "upgrade head")
    assert run(deliver_in_own_transaction, released_tree(released), url, "a", "a") == ["a"]
    upgrade(tree, url)
    assert run(deliver_in_own_transaction, tree.root, url, "a", "b") == ["b"]
    assert run(deliver_in_own_transaction, released_tree(released), url, "a", "b", "c") == ["c"]


@pytest.mark.parametrize("url", ["postgresql", "sqlite"], indirect=True)
@pytest.mark.parametrize(
    "released",
    oldest_and_latest(
        [
            *recorded_since("0.7", "extra_column_added"),
            *recorded_since("0.7", "standalone_extra_column"),
            *recorded_since("0.7", "standalone_extra_column_added"),
        ]
    ),
)
@pytest.mark.reduced_matrix
def test_an_extra_column_keeps_its_values_and_can_be_widened(released, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(url, "upgrade head")
    old = released_tree(released)
    assert run(deliver_with_event_type, old, url, "created", "a") == ["a"]
    upgrade(tree, url)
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


@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.8", "standalone_extra_column_removed")))
@pytest.mark.reduced_matrix
def test_a_pending_removal_of_a_column_is_settled_after_the_upgrade(released, url, tmp_path):
    def has_region():
        columns = sa.inspect(sa.create_engine(url, poolclass=sa.NullPool)).get_columns("inbox")
        return "region" in {column["name"] for column in columns}

    # The release widened `event_type`, and then removed `region` from the spec.
    tree = Tree.copy_of(released, tmp_path)
    old = released_tree(released)
    tree.migrate(url, "upgrade head")
    long_type = "x" * 100
    assert run(deliver_with_event_type, old, url, long_type, "a") == ["a"]
    upgrade(tree, url)
    assert has_region()

    tree.generate("--settled")
    tree.migrate(url)
    assert not has_region()
    assert run(deliver_with_event_type, tree.root, url, "paid", "a", "b") == ["b"]
    assert run(deliver_with_event_type, old, url, "refunded", "a", "b", "c") == ["c"]
    assert run(stored_event_types, tree.root, url) == {"a": long_type, "b": "paid", "c": "refunded"}


@pytest.mark.parametrize(
    ("released", "url"),
    oldest_and_latest(
        [
            *((name, "sqlite") for name in recorded_since("0.3", "webhook_each")),
            (WEBHOOK_EACH, "postgresql"),
            (WEBHOOK_EACH, "mysql"),
            (recorded("0.4", "webhook_each"), "mariadb"),
            (WEBHOOK_OWN_DECODER, "postgresql"),
            (WEBHOOK_OWN_DECODER, "sqlite"),
        ]
    ),
    indirect=["url"],
)
@pytest.mark.reduced_matrix
def test_stored_items_of_a_webhook_are_replayed_or_resent(released, url, tmp_path):
    good, dead, resent, replayed = ({"id": name} for name in ("good", "dead", "resent", "replayed"))
    keyless = {"note": "no id"}
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(url, "upgrade head")
    old = released_tree(released)
    assert run(post, old, url, [good, dead, keyless], [dead]) == (503, [good])
    assert run(post, old, url, [good, dead, keyless], [dead]) == (204, [])
    assert run(post, old, url, [good, resent], [resent]) == (503, [])
    assert [state for state, _ in run(stored_letters, old, url)] == ["dead", "dead", "failing"]

    upgrade(tree, url)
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


@pytest.mark.parametrize("url", ["postgresql", "sqlite"], indirect=True)
@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.4", "webhook_own_decoder")))
@pytest.mark.reduced_matrix
def test_items_that_share_a_body_are_replayed_by_either_release(released, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(url, "upgrade head")
    old = released_tree(released)

    def store(folder, *ids):
        items = [{"id": name} for name in ids]
        assert [run(post, folder, url, items, items)[0] for _ in range(2)] == [503, 204]
        assert [body for _, body in run(stored_letters, folder, url) if body] == [{"events": items}]
        return items

    before = store(old, "a", "b")
    upgrade(tree, url)
    assert run(replay_all, tree.root, url) == (0, before)
    after = store(tree.root, "c", "d")
    assert run(replay_all, old, url) == (0, after)
    assert run(stored_letters, tree.root, url) == []


@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.5", "outbox")))
@pytest.mark.reduced_matrix
def test_waiting_outbox_rows_are_sent_by_either_release(released, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(url, "upgrade head")
    old = released_tree(released)
    failed_attempt = run(leave_messages_waiting, old, url)
    upgrade(tree, url)
    run(relay_waiting_messages, tree.root, url, failed_attempt)
    failed_attempt = run(leave_messages_waiting, tree.root, url)
    run(relay_waiting_messages, old, url, failed_attempt)


@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.6", "outbox_traced")))
def test_stored_trace_headers_are_sent_by_either_release(released, sqlite_url, tmp_path):
    pytest.importorskip("opentelemetry.trace")
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(sqlite_url, "upgrade head")
    upgrade(tree, sqlite_url)
    old = released_tree(released)
    for publisher, relay in ((old, tree.root), (tree.root, old)):
        failed_attempt = run(leave_traced_messages_waiting, publisher, sqlite_url)
        headers = failed_attempt["headers"]
        assert (headers["traceparent"], headers["baggage"]) == (f"00-{1:032}-{2:016}-00", "tenant=north")
        run(relay_waiting_messages, relay, sqlite_url, failed_attempt)


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.13", "outbox_model")))
def test_a_waiting_pydantic_model_is_sent_by_either_release(released, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(url, "upgrade head")
    old = released_tree(released)
    run(leave_model_waiting, old, url)
    upgrade(tree, url)
    released_body = run(relay_waiting_model, tree.root, url)
    run(leave_model_waiting, tree.root, url)
    assert run(relay_waiting_model, old, url) == released_body


@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.14", "json_mode")))
def test_json_mode_keeps_a_float_between_releases(released, sqlite_url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    tree.migrate(sqlite_url, "upgrade head")
    old = released_tree(released)
    # Without JSON mode, this would arrive as Decimal("0.1"), which does not equal the float.
    values = {"rate": 0.1}
    run(publish_values, old, sqlite_url, "a", values)
    upgrade(tree, sqlite_url)
    assert run(relay_values_to_webhook, tree.root, sqlite_url) == [values]
    run(publish_values, tree.root, sqlite_url, "b", values)
    assert run(relay_values_to_webhook, old, sqlite_url) == [values]


@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.13", "package_rename")))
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
@pytest.mark.parametrize("released", oldest_and_latest(recorded_since("0.5", "library")), ids=version_of)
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
    upgrade(new, url)
    run(use_rows, new.root, url, "before", idempotency_key)
    run(relay_waiting_messages, new.root, url, failed_attempt)

    idempotency_key = run(store_rows, new.root, url, "after")
    run(use_rows, old.root, url, "after", idempotency_key)


@pytest.mark.parametrize("url", ["postgresql", "sqlite"], indirect=True)
@pytest.mark.parametrize(
    "released",
    oldest_and_latest([*recorded_since("0.10", "spellings"), *recorded_since("0.10", "standalone_spellings")]),
)
@pytest.mark.reduced_matrix
def test_other_spellings_and_a_list_in_handles_keep_their_meaning(released, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    old = released_tree(released)
    tree.migrate(url, "upgrade head")
    assert run(deliver_listed_messages, old, url, "a") == ["Credited", "Reversed"]
    # A spelling that meant another table, key or index would add a revision, which `upgrade` rejects.
    upgrade(tree, url)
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
