"""Run pytest on packages that another process renders.

The arguments are the file descriptor of a connection to that process, a pattern for the names of the cases to leave
out, and then pytest's own.
"""

import os
import re
import sys
from multiprocessing.connection import Connection

import pytest

from tests.support import generated, matrix


class Selection:
    """A plugin that leaves cases out before the combinations are chosen, which `-k` would do afterwards."""

    def __init__(self, left_out):
        self.left_out = re.compile(left_out)

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_modifyitems(self, items):
        items[:] = [item for item in items if not self.left_out.search(item.name)]


def main(descriptor, left_out, *arguments):
    generator = Connection(int(descriptor))

    def request_sources(spec, legacy=()):
        generator.send((spec, legacy))
        return generator.recv()

    generated.package_sources = request_sources
    # The ordinary run has each scenario on each database. Here, each value of a parameter is enough.
    matrix.ON_EACH_DATABASE = ()
    # Other plugins are slow to load, and may need a library that this environment lacks.
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    return pytest.main(["-p", "xdist", *arguments], plugins=[Selection(left_out)])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
