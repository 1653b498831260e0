"""What `replay` selects and reports, also in a dry run and when it is interrupted."""

import json
import signal
import sys
from datetime import UTC, datetime
from importlib import import_module

import pytest
import sqlalchemy as sa

from tests.runtime.dead_letters.harness import FAIL_LOCATION, fail
from tests.runtime.dead_letters.letter_table import each_database, sqlite_only

LONG_AGO = datetime(2020, 3, 1, tzinfo=UTC)
each_api = pytest.mark.parametrize("harness", ["sqlite sync", "postgresql async"], indirect=True)


def succeed(session, message):
    pass


def add_letters(letter_table, *handlers):
    """Store a dead letter for each handler, which its replay will call. Return their ids."""
    remaining = iter(handlers)
    letter_table.harness.set_handler("credit", lambda *arguments: next(remaining)(*arguments))
    return [letter_table.add() for _ in handlers]


@each_database
def test_filters_narrow_what_all_selects(letter_table):
    first, second = add_letters(letter_table, succeed, succeed)
    others = [
        letter_table.add(ValueError),
        letter_table.add(consumer="search"),
        letter_table.add(last_at=LONG_AGO),
        letter_table.add(state="failing"),
    ]
    result = letter_table.run("replay --all --consumer credit --error KeyError --since 1h")
    assert (result.code, result.out) == (0, f"{first}: handled\n{second}: handled\n")
    assert result.err == "Replayed 2 of 2 dead letters: 2 succeeded, 0 failed.\n"
    assert letter_table.listed() == others


@sqlite_only
def test_filters_keep_the_order_of_a_webhook(letter_table, monkeypatch):
    command = import_module(f"{letter_table.harness.package.__name__}.operations.dead_letters").COMMAND
    monkeypatch.setattr(command, "_is_webhook", True)
    crashed, failing, oldest = add_letters(letter_table, succeed, succeed, succeed)
    letter_table.change(crashed, reason="died")
    letter_table.change(failing, state="failing")
    letter_table.change(oldest, first_at=LONG_AGO)
    letter_table.add(ValueError)
    result = letter_table.run("replay --all --error KeyError --json")
    assert list(map(int, result.data)) == [oldest, failing, crashed]


@sqlite_only
@pytest.mark.parametrize("flag", ["", "--json"])
def test_a_result_is_printed_before_the_next_handler_runs(letter_table, capsys, flag):
    printed = []
    add_letters(letter_table, succeed, lambda *_: printed.append(capsys.readouterr().out))
    letter_table.run(f"replay --all {flag}")
    assert "handled" in printed[0]


@sqlite_only
def test_json_is_one_object_and_the_totals_go_to_stderr(letter_table):
    assert letter_table.run("replay --all --json").out == "{}\n"
    assert letter_table.run("replay --all").out == "No dead letters found.\n"
    first, second, third = add_letters(letter_table, fail, succeed, fail)
    result = letter_table.run("replay --all --json")
    failure = "failed again: LookupError: no such account"
    assert result.code == 1
    assert result.out == json.dumps({first: failure, second: "handled", third: failure}, indent=2) + "\n"
    assert result.err == f"2 failed at {FAIL_LOCATION}\nReplayed 3 of 3 dead letters: 1 succeeded, 2 failed.\n"


@sqlite_only
def test_a_terminal_shows_progress(letter_table, monkeypatch):
    add_letters(letter_table, fail, succeed)
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    assert "\r1 of 2 dead letters, 1 failed " in letter_table.run("replay --all").err


@sqlite_only
def test_rows_are_read_a_page_at_a_time_and_all_are_reported(letter_table, monkeypatch):
    letter_table.add_many(150)
    letters = import_module(f"{letter_table.harness.package.__name__}.operations.state").MESSAGES.letters
    select = letters.select
    sizes = []

    def count_rows(*arguments):
        rows = select(*arguments)
        sizes.append(len(rows))
        return rows

    monkeypatch.setattr(letters, "select", count_rows)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert len(letter_table.run("replay --all --dry-run --json").data) == 150
    assert [size for size in sizes if size > 1] == [100, 50]


@each_api
def test_a_dry_run_predicts_rejections_and_changes_nothing(letter_table):
    ready, old = add_letters(letter_table, succeed, succeed)
    letter_table.change(old, first_at=LONG_AGO)
    _, parked = letter_table.park()
    before = letter_table.run("list --json").data

    result = letter_table.run("replay --all --dry-run --json")
    assert result.data[str(ready)] == "would be replayed"
    assert "--yes" in result.data[str(old)]
    assert "--not-done" in result.data[str(parked)]
    assert (result.code, result.err) == (1, "Dry run: checked 3 of 3 dead letters: 1 can be replayed, 2 cannot.\n")
    assert letter_table.run(f"replay {ready} {old} {parked} --dry-run --yes --not-done").code == 0
    assert letter_table.run("list --json").data == before


@sqlite_only
def test_a_dry_run_recognizes_a_running_and_an_applied_message(harness, letter_table):
    harness.record(KeyError("amount"), "mail")
    dry_run = f"replay {harness.letters[0].id} --dry-run"
    while_running = []
    harness.consume("mail", lambda *_: while_running.append(letter_table.run(dry_run)))
    assert while_running[0].code == 1
    assert "another worker is processing it" in while_running[0].out

    result = letter_table.run(dry_run)
    assert result.code == 0
    assert "would be skipped: already handled" in result.out


@sqlite_only
@pytest.mark.parametrize("stream", ["stdout", "stderr"])
def test_a_closed_stream_does_not_stop_a_replay(letter_table, monkeypatch, stream):
    add_letters(letter_table, succeed, succeed)
    with monkeypatch.context() as patch:
        patch.setattr(sys, stream, None)
        assert letter_table.run("replay --all --json").code == 0
    assert letter_table.listed() == []


@pytest.fixture
def foreground():
    """Restore Ctrl-C, which a test run in a shell's background would ignore."""
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, previous)


@each_api
@pytest.mark.parametrize(("number", "code"), [(signal.SIGINT, 130), (signal.SIGTERM, 143)])
def test_a_signal_stops_after_the_current_message(letter_table, foreground, number, code):
    previous = signal.getsignal(number)
    current, last = add_letters(letter_table, lambda *_: signal.raise_signal(number), succeed)
    result = letter_table.run("replay --all --json")
    assert (result.code, result.data) == (code, {str(current): "handled"})
    assert "Replayed 1 of 2 dead letters: 1 succeeded, 0 failed." in result.err
    assert signal.getsignal(number) is previous
    assert letter_table.run("replay --all").out == f"{last}: handled\n"


@each_api
def test_a_second_signal_aborts_the_handler(letter_table, foreground):
    def interrupt_twice(session, message):
        signal.raise_signal(signal.SIGTERM)
        signal.raise_signal(signal.SIGTERM)
        session.execute(sa.select(1))

    first, aborted = add_letters(letter_table, succeed, interrupt_twice)
    result = letter_table.run("replay --all --json")
    assert (result.code, result.data) == (130, {str(first): "handled"})
    assert "Replayed 1 of 2 dead letters" in result.err
    assert letter_table.listed() == [aborted]


@sqlite_only
def test_a_database_error_ends_with_the_results_so_far(letter_table, caplog):
    def break_database(session, message):
        @sa.event.listens_for(session.get_bind(), "before_cursor_execute", retval=True)
        def replace_statement(*_):
            return "SELECT * FROM missing", ()

        fail(session, message)

    first, second, _ = add_letters(letter_table, succeed, break_database, succeed)
    result = letter_table.run("replay --all --json")
    assert result.code == 3
    assert result.data == {str(first): "handled", str(second): "failed again: LookupError: no such account"}
    assert "Replayed 2 of 3 dead letters: 1 succeeded, 1 failed." in result.err
    assert f"cannot store the new error of dead letter {second}" in caplog.text


@each_api
def test_a_print_in_a_handler_does_not_corrupt_the_json(letter_table):
    (letter,) = add_letters(letter_table, lambda *_: print("crediting"))
    result = letter_table.run("replay --all --json")
    assert result.data == {str(letter): "handled"}
    assert result.err.startswith("crediting\n")


@sqlite_only
@pytest.mark.parametrize("reason", ["died", "at work"])
def test_a_message_that_crashed_is_named_first_and_runs_last(letter_table, capsys, reason):
    printed = []
    crashed, other = add_letters(letter_table, succeed, lambda *_: printed.append(capsys.readouterr()))
    letter_table.change(crashed, reason=reason)
    warning = f"warning: dead letter {crashed} may crash this command"
    assert warning in letter_table.run("replay --all --dry-run").err
    assert letter_table.run("replay --all").out == f"{crashed}: handled\n"
    assert printed[0].out == f"{other}: handled\n"
    assert printed[0].err.startswith(warning)


@sqlite_only
def test_the_totals_do_not_count_the_work_of_another_process(harness, letter_table):
    def delete_the_next(session, message):
        session.execute(sa.delete(letter_table.model).filter_by(id=deleted))

    harness.record(harness.package.PermanentFailure())
    harness.consume("credit", succeed)
    _, deleted = add_letters(letter_table, delete_the_next, succeed)
    assert "2 can be replayed, 1 already resolved, 0 cannot." in letter_table.run("replay --all --dry-run").err
    result = letter_table.run("replay --all")
    assert (result.code, result.err) == (
        0,
        "Replayed 3 of 3 dead letters: 1 succeeded, 2 already resolved, 0 failed.\n",
    )


@sqlite_only
def test_the_totals_distinguish_a_rejection_from_a_failure(letter_table):
    letter_table.add(first_at=LONG_AGO)
    result = letter_table.run("replay --all")
    assert (result.code, result.err) == (1, "Replayed 1 of 1 dead letters: 0 succeeded, 1 rejected, 0 failed.\n")
