"""Record a release as fixtures: `python -m tests.product.upgrades.record CHECKOUT COMMIT TREE...`.

CHECKOUT holds the release's source code, COMMIT names its archive in `released/`, and each TREE is a directory in
`specs/`. Recording the interface needs the `brokers` extra.

An archive contains:

- `TREE/`: The tree for the specs in `tests/product/upgrades/specs/TREE/`, without `_core/`
- `_core/`: The copied modules of all trees. Tests get a complete tree from
  `released_tree(recorded("0.6", "caller"))`.
- `runtime/`: The source of `inboxgen-runtime`, for `runtime: library`
- `skeletons/`: User-owned modules, as they were generated
- `interface.yaml`: Public names, signatures, commands, flags, spec keys and the names in the route test's `skip`.
  Only the previous release's is read.

`specs/TREE/` holds numbered specs, which the release generates in turn. If it has a folder `application/`, the tree
starts with those files, and the first run has `--configure`.
"""

import argparse
import contextlib
import importlib
import shutil
import sys
import tempfile
from pathlib import Path

import yaml

from tests.product.upgrades import interface
from tests.support.archives import archive_of, pack
from tests.support.example_specs import spec_paths
from tests.support.library import install_runtime
from tests.support.typed_producers import with_handles

HERE = Path(__file__).parent

# Together, these examples have every public name, subcommand and flag.
EXAMPLES = [
    "app_async",
    "app_flask",
    "app_sessions",
    "async_api",
    "batch",
    "batch_claim",
    "batch_claim_async",
    "caller",
    "caller_async",
    "celery",
    "cloudevents",
    "dead_letters",
    "dramatiq",
    "each",
    "extra_columns",
    "extra_columns_worker",
    "fields",
    "github_flask",
    "github_tenants",
    "github_worker",
    "ignore_older",
    "kafka",
    "kafka_fallback",
    "kafka_worker",
    "library",
    "no_extras",
    "orders",
    "outbox",
    "outbox_async",
    "outbox_caller",
    "rabbitmq",
    "reference",
    "result",
    "routing",
    "seeded",
    "sqs_lambda",
    "standalone",
    "standalone_managed",
    "telemetry",
    "three_consumers",
    "webhook",
]
# Together, these examples and presets have every user-owned module that imports from its package.
SKELETON_EXAMPLES = ["batch", "external", "orders", "outbox_caller", "reference", "three_consumers"]
VERIFIED_PRESETS = ["event-grid", "github", "pubsub", "shopify", "slack", "sns", "standard-webhooks", "stripe"]
WEBHOOK = "inbox: orders\ndialects: [sqlite]\nbroker: {kind: webhook, client: flask}\nconsumers: [credit]\n"
# The generated skeletons keep their imports and signatures. These statements replace their `raise`.
DEFAULT_HANDLER_BODY = "CALLS.append(message)"
HANDLER_BODIES = {
    "billing": "CALLS.append(message)\n    return Invoice(number=message.version)",
    "email": """CALLS.append((claim.idempotency_key, claim.attempt))
    if "crash" in message:
        raise SystemExit""",
}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=Path)
    parser.add_argument("commit")
    parser.add_argument("trees", nargs="+")
    options = parser.parse_args()
    checkout = options.checkout.resolve()
    sys.path.insert(0, str(checkout))
    imported = Path(importlib.import_module("inboxgen").__file__).parent
    if imported != checkout / "inboxgen":
        parser.error(f"inboxgen was imported from {imported}, not from the checkout {checkout}")
    with tempfile.TemporaryDirectory() as target, tempfile.TemporaryDirectory() as installed:
        record_runtime(imported / "runtime", Path(target, "runtime"), Path(installed))
        record_release(checkout, options.trees, Path(target))
        pack(Path(target), archive_of(options.commit))


def record_runtime(source, target, installed):
    """Keep the source of `inboxgen-runtime`, and make it importable for packages with `runtime: library`."""
    shutil.copytree(source, target)
    install_runtime(installed, source=target)
    sys.path.insert(0, str(installed))


def record_release(checkout, trees, target):
    for tree in trees:
        record_tree(HERE / "specs" / tree, target / tree)
    specs = {name: path.read_text() for name, path in spec_paths(checkout / "examples").items()}
    packages = {name: describe_package(specs[name]) for name in EXAMPLES}
    # `--schema` exists only where a per-tenant inbox has a command line.
    packages["per_tenant"] = describe_package(specs["per_tenant"] + "retention: 30d\n")
    recorded = {"generator": interface.of_generator(), "packages": packages}
    (target / "interface.yaml").write_text(yaml.safe_dump(recorded, default_flow_style=None, width=120))
    record_skeletons(specs, target / "skeletons")


@contextlib.contextmanager
def generated_tree(specs, application=None):
    """Generate each spec in turn with the release, in a temporary directory that starts with an application's files."""
    from inboxgen.cli import run

    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        first_options = ["--init-alembic"]
        if application:
            shutil.copytree(application, folder, dirs_exist_ok=True)
            first_options.append("--configure")
        for number, spec in enumerate(specs):
            Path("orders.yaml").write_text(spec)
            if code := run(["new", "orders.yaml", *([] if number else first_options)]):
                sys.exit(code)
        yield Path(folder)


def record_tree(source, target):
    specs = [path.read_text() for path in sorted(source.glob("*.yaml"))]
    with generated_tree(specs, next(source.glob("application"), None)) as folder:
        for handler in folder.glob("orders_inbox/handlers/[a-z]*.py"):
            skeleton = handler.read_text().partition("\n    raise ")[0]
            body = HANDLER_BODIES.get(handler.stem, DEFAULT_HANDLER_BODY)
            handler.write_text(f"{skeleton}\n    {body}\n\n\nCALLS = []\n")
        shutil.copytree(folder, target, ignore=shutil.ignore_patterns("_core"))
        # The runtime is the same in each tree, so a release's trees share one copy. See `releases.released_tree`.
        for core in folder.glob("orders_inbox/_core"):
            shutil.copytree(core, target.parent / "_core", dirs_exist_ok=True)


def record_skeletons(examples, target):
    """Keep each spec with those of its user-owned modules that have a relative import."""
    specs = {name: examples[name] for name in SKELETON_EXAMPLES}
    specs |= {preset: f"{WEBHOOK}producer: {preset}\n" for preset in VERIFIED_PRESETS}
    specs |= {preset: with_handles(specs[preset]) for preset in VERIFIED_PRESETS if preset not in ("pubsub", "sns")}
    for name, spec in specs.items():
        with generated_tree([spec]) as folder:
            (package,) = folder.glob("*_inbox")
            for pattern in ("handlers/*.py", "connection.py", "decoder.py", "payloads.py", "sender.py", "verify.py"):
                for module in package.glob(pattern):
                    if "\nfrom ." in module.read_text():
                        copy = target / name / module.relative_to(package)
                        copy.parent.mkdir(parents=True, exist_ok=True)
                        shutil.copy(module, copy)
                        (target / name / "orders.yaml").write_text(spec)


def describe_package(spec):
    with generated_tree([spec]) as folder:
        (package,) = folder.glob("*_inbox")
        sys.path.append(str(folder))
        return {"spec": spec.splitlines(), "names": interface.of_package(importlib.import_module(package.name))}


if __name__ == "__main__":
    main()
