"""The client's instructions for a delivery and for an unrelated transaction, on sync psycopg. This needs Valgrind.

Unlike a time, the count hardly depends on what else the machine is doing. It leaves out the kernel and the server.

Run: python -m tests.benchmarks.instructions
"""

from argparse import ArgumentParser
from compileall import compile_dir
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.benchmarks import counted_calls
from tests.benchmarks.callgrind import count_instructions, require_valgrind
from tests.benchmarks.figures import print_header, print_row
from tests.benchmarks.library import Database, check_effects, generate, url_text
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database


def main():
    parser = ArgumentParser(description=__doc__)
    parser.parse_args()
    require_valgrind(parser)

    with TemporaryDirectory() as name, postgresql_database() as database_url:
        url = database_url.set(drivername=POSTGRESQL_DRIVER)
        folder = generate(Path(name, "sync"), api="sync", dialects=["postgresql"])
        compile_dir(folder, quiet=1)  # compiling is slow under Valgrind
        database = Database(url, folder)
        counts, expected = count_instructions(counted_calls, [url_text(url), folder])
        check_effects(database.count_effects(), expected)
    baseline = next(iter(counts.values()))
    print_header("A transaction with one `INSERT`", "Thousand instructions", "Against no inbox")
    for title, instructions in counts.items():
        print_row(title, f"{instructions / 1000:,.0f}", f"{instructions / baseline - 1:+.1%}")


if __name__ == "__main__":
    main()
