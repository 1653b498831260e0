"""Compares inboxgen with other Python tools that can skip a duplicate. Needs PostgreSQL, Redis and the `peers` extra.

Run: python -m tests.benchmarks.peers {behavior,costs,throughput}
"""

from argparse import ArgumentParser
from importlib.metadata import PackageNotFoundError, version
from platform import python_version

from tests.benchmarks.library import add_arguments
from tests.benchmarks.peers.behavior import print_behavior
from tests.benchmarks.peers.costs import print_costs
from tests.benchmarks.peers.rig import Tool
from tests.benchmarks.peers.throughput import print_throughput

PACKAGES = ("sqlalchemy", "psycopg", "asyncpg", "dbos", "aws-lambda-powertools", "procrastinate", "pgqueuer")
NO_INBOX = Tool("No inbox", "plain:NoInbox")
NO_INBOX_ASYNCPG = Tool("No inbox on asyncpg", "plain:NoInboxAsync", uses_asyncpg=True)
INBOXES = [
    Tool("By hand, `ON CONFLICT DO NOTHING`", "plain:ByHand"),
    Tool("inboxgen, standalone", "generated:Generated", runtime="none"),
    Tool("inboxgen, full runtime", "generated:Generated", runtime="copy"),
]
PEERS = [
    Tool("Powertools", "powertools:Powertools"),
    Tool(
        "Procrastinate",
        "queues:Procrastinate",
        unfinished_jobs="SELECT count(*) FROM procrastinate_jobs WHERE status IN ('todo', 'doing')",
    ),
    Tool("PgQueuer", "queues:PgQueuer", unfinished_jobs="SELECT count(*) FROM pgqueuer", uses_asyncpg=True),
    Tool("DBOS", "workflows:Dbos"),
]
# It differs from DBOS only when the handler fails, so its costs are not measured.
DBOS_WITH_RETRIES = Tool("DBOS, with a retry loop in the workflow", "workflows:DbosWithRetries")


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("table", choices=["behavior", "costs", "throughput"], help="the table to measure and print")
    add_arguments(parser.add_argument_group("options for throughput"), rounds=6, seconds=8)
    options = parser.parse_args()
    try:
        print(f"Python {python_version()}", *(f"{name} {version(name)}" for name in PACKAGES), sep=", ")
    except PackageNotFoundError as error:
        parser.error(f"{error.name} is not installed. Run: pip install -e '.[test,peers]'")

    match options.table:
        case "behavior":
            print_behavior([NO_INBOX, *INBOXES, *PEERS, DBOS_WITH_RETRIES])
        case "costs":
            print_costs([NO_INBOX, *INBOXES, *PEERS])
        case "throughput":
            print_throughput([*INBOXES, *PEERS], NO_INBOX, NO_INBOX_ASYNCPG, options)


if __name__ == "__main__":
    main()
