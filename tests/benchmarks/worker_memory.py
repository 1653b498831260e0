"""The resident memory of a worker while it processes 100,000 messages.

Run: python -m tests.benchmarks.worker_memory
"""

from argparse import ArgumentParser

from tests.benchmarks.consumer_process import BATCH, SINGLE, running
from tests.benchmarks.figures import print_header, print_row
from tests.benchmarks.sources import SOURCES

CHECKPOINTS = (10_000, 50_000, 100_000)
STEP = 5_000


def measure(source_class, variant):
    """Yield the resident memory in MiB at each checkpoint."""
    with running(source_class, variant) as worker:
        for total in range(STEP, max(CHECKPOINTS) + 1, STEP):
            worker.consume(STEP)
            if total in CHECKPOINTS:
                yield worker.resident_mebibytes()


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--brokers", nargs="+", choices=SOURCES, default=list(SOURCES))
    parser.add_argument("--no-batch", action="store_true", help="use a consumer without `batch: each`")
    options = parser.parse_args()

    print_header("Broker", *(f"MiB after {total:,}" for total in CHECKPOINTS))
    for broker in options.brokers:
        sizes = measure(SOURCES[broker], SINGLE if options.no_batch else BATCH)
        print_row(SOURCES[broker].title, *(f"{size:.1f}" for size in sizes))


if __name__ == "__main__":
    main()
