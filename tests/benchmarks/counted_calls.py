"""The process whose instructions are counted. See instructions.py, which starts it under Callgrind.

One process takes all the steps, so that the baseline and the other rows share their memory layout.
"""

import json
import sys
from functools import partial
from importlib import import_module

from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from tests.benchmarks.callgrind import count, instrument
from tests.benchmarks.calls import DUPLICATES, PACKAGE, Paths


def main():
    url, folder = json.load(sys.stdin)
    other_engine = Paths(sessionmaker(create_engine(url)), None)
    instrument("on")
    count("No inbox", other_engine.plain)
    count("By hand, a prebuilt `text()`", other_engine.by_hand)

    instrument("off")
    sys.path.insert(0, folder)
    same_engine = Paths(sessionmaker(create_engine(url)), import_module(PACKAGE))
    import_module(f"{PACKAGE}.deliveries")
    instrument("on")
    count("Unrelated, after importing the package", other_engine.plain)
    count("`consume_*`", same_engine.consume)
    count("`consume_*` with one `after_commit` callback", same_engine.with_callback)
    count("`consume_*_batch` with one message", same_engine.batches_of_one)
    count("`consume_*` with the worker's decoding", same_engine.decoded)
    count("`consume_*`, a duplicate", partial(same_engine.prepare, "consume" + DUPLICATES))
    count("Unrelated, after deliveries on another engine", other_engine.plain)
    count("Unrelated, after deliveries on the same engine", same_engine.plain)


if __name__ == "__main__":
    main()
