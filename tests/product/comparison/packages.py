"""The packages that the programs run with, and the previous release's route test.

To replace that release's archive: `python -m tests.product.comparison.packages CHECKOUT COMMIT`.
"""

import argparse
import contextlib
import importlib
import importlib.util
import io
import shutil
import sys
import tempfile
from functools import partial
from pathlib import Path

from tests.support.archives import SUFFIX, pack, unpack
from tests.support.shared_folders import shared_folder

CHECKOUT = "checkout"
ROUTE_TEST = "testing.py"

DIALECTS = ("postgresql", "mysql", "sqlite")
APIS = ("sync", "async")
# For each way to deliver a message, the `runtime` and the `transaction` of its spec.
MODES = {
    "standalone.consume": ("none", "managed"),
    "standalone.claim": ("none", "caller"),
    "runtime.consume": ("copy", "managed"),
    "runtime.claim": ("copy", "caller"),
    "runtime.block": ("copy", "caller"),
}
SPEC = """\
inbox: orders
package: {package}
runtime: {runtime}
transaction: {transaction}
api: {api}
dialects: [{dialect}]
table: markers
migrations: none
key: {{event_id: string(50)}}
consumers: [credit]
"""
# A package with the runtime has all of these.
EXTRAS = "extras: [service_session, scoped_session, simulate_commits]\n"
HANDLERS = {
    "sync": "def handle(session, message):\n    message['run'](session)\n",
    "async": "async def handle(session, message):\n    await message['run'](session)\n",
}


def packages_folder(release, dialect):
    """Return the folder with the packages of the previous release, or of the checkout, for one database."""
    if release == CHECKOUT:
        return shared_folder(f"comparison_packages/{dialect}", partial(_generate_packages, dialect))
    return _unpacked() / dialect


def import_route_test(release):
    """Return `inboxgen.testing` of the previous release or of the checkout. It adds no listener on import."""
    if release == CHECKOUT:
        return importlib.import_module("inboxgen.testing")
    spec = importlib.util.spec_from_file_location("previous_route_test", _unpacked() / ROUTE_TEST)
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)  # A dataclass looks up its module.
    spec.loader.exec_module(module)
    return module


def import_packages(api):
    """Return the package of each variant, such as "standalone.claim.sync". Their folder must be on the path."""
    return {f"{mode}.{api}": importlib.import_module(_package_name(*MODES[mode], api)) for mode in MODES}


def _package_name(runtime, transaction, api):
    return f"{runtime}_{transaction}_{api}"


def _unpacked():
    from tests.support.releases import COMMITS, PREVIOUS  # It imports inboxgen, which `main` must choose first.

    commit = COMMITS[PREVIOUS]
    return shared_folder(f"comparison_packages/{commit}", partial(unpack, _archive_of(commit)))


def _archive_of(commit):
    return Path(__file__).parent / "released" / f"{commit}{SUFFIX}"


def _generate_packages(dialect, target):
    """Generate packages whose handler calls the function that the message brings."""
    from inboxgen.cli import run  # `main` first decides which inboxgen that is.

    for runtime, transaction in set(MODES.values()):
        for api in APIS:
            package = _package_name(runtime, transaction, api)
            spec = SPEC.format(package=package, runtime=runtime, transaction=transaction, api=api, dialect=dialect)
            with tempfile.TemporaryDirectory() as project, contextlib.chdir(project):
                Path("orders.yaml").write_text(spec + EXTRAS if runtime == "none" else spec)
                output = io.StringIO()
                with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
                    assert run(["new", "orders.yaml"]) == 0, output.getvalue()
                if transaction == "managed":
                    Path(package, "handlers", "credit.py").write_text(HANDLERS[api])
                shutil.copytree(package, target / package)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=Path)
    parser.add_argument("commit")
    options = parser.parse_args()
    checkout = options.checkout.resolve()
    sys.path.insert(0, str(checkout))
    imported = Path(importlib.import_module("inboxgen").__file__).parent
    if imported != checkout / "inboxgen":
        parser.error(f"inboxgen was imported from {imported}, not from the checkout {checkout}")
    with tempfile.TemporaryDirectory() as folder:
        for dialect in DIALECTS:
            _generate_packages(dialect, Path(folder, dialect))
        shutil.copy(imported / ROUTE_TEST, folder)
        archive = _archive_of(options.commit)
        for older in archive.parent.glob(f"*{SUFFIX}"):
            older.unlink()
        pack(Path(folder), archive)


if __name__ == "__main__":
    main()
