"""A command that the spec does not enable names the key that enables it."""

import pytest

from tests.runtime.operations.specs import RABBITMQ, SMALLEST
from tests.support.command_line import one_line
from tests.support.generated import generated
from tests.support.printed import printed_command, run_command


@pytest.mark.parametrize(
    ("spec", "command", "key"),
    [
        (SMALLEST, "probe --live", "retention: 30d"),
        (SMALLEST, "purge", "retention: 30d"),
        (SMALLEST, "run credit", "client"),
        (RABBITMQ, "purge --dry-run", "retention: 30d"),
        (RABBITMQ, "purge --help", "retention: 30d"),
        (RABBITMQ, "dead-letters list", "dead_letters"),
        (SMALLEST, "relay", "add `outbox`"),
        (RABBITMQ, "relay --broker amqp://", "add `outbox`"),
        (RABBITMQ, "outbox status", "add `outbox`"),
        (RABBITMQ, "sweep", "effect: external"),
        (RABBITMQ, "park a --reason b", "effect: external"),
        (RABBITMQ, "release a --reason b", "effect: external"),
    ],
    ids=lambda value: {SMALLEST: "smallest", RABBITMQ: "rabbitmq"}.get(value),
)
def test_the_missing_key_is_named(call, spec, command, key):
    error = one_line(call(generated(spec), None, *command.split()), 2)
    assert f"`{command.split()[0]}` is not enabled" in error
    assert key in error
    assert "inboxgen new" in error


@pytest.mark.parametrize(("arguments", "code"), [((), 2), (("purg",), 2), (("--help",), 0)])
def test_a_package_without_commands_lists_what_enables_them(call, arguments, code):
    result = call(generated(SMALLEST), None, *arguments)
    assert result.code == code
    assert "purge: add `retention: 30d`" in (result.err if code else result.out)


@pytest.mark.tier("slow")
def test_the_printed_steps_enable_the_command(tmp_path):
    spec = tmp_path / "orders.yaml"
    spec.write_text(SMALLEST + "runtime: copy\nmigrations: none\n")
    run_command("inboxgen new orders.yaml", cwd=tmp_path)
    purge = "python -m orders_inbox purge --plan 1/s"
    error = run_command(f"! {purge}", cwd=tmp_path)
    spec.write_text(spec.read_text() + printed_command(error, "retention"))
    run_command(printed_command(error, "inboxgen new").replace("SPEC", spec.name), cwd=tmp_path)
    assert "2,592,000 markers" in run_command(purge, cwd=tmp_path)


def test_a_framework_runs_its_own_worker(call):
    spec = SMALLEST + "broker: {kind: celery, client: celery}\ndead_letters: true\n"
    assert "celery" in one_line(call(generated(spec), None, "run", "credit"), 2)


def test_dead_letters_default_to_the_limit_of_the_worker():
    assert generated(RABBITMQ + "dead_letters: true\n").failures.MAX_FAILURES == 9
