"""A tree and its database, which go through releases as a user would deploy them."""

import re
import shutil
from collections import Counter

import yaml

from tests.product.upgrades.programs import run
from tests.product.walks.catalogs import catalog, run_script
from tests.product.walks.edits import TABLE_NAMES, edited
from tests.product.walks.programs import outcomes
from tests.support.repositories import SPEC

# Revisions that could lose recent markers need the operator's consent.
CONSENT = " ".join(f"-x {option}={table}" for option in ("settle_inbox", "drop_inbox") for table in TABLE_NAMES)
# The test servers are not configured for production, which no revision can change.
SERVER_SETTING = re.compile(r"error\[V701\]: (durability|waiting):")
REJECTED = 3
MAX_CONTRACT_MIGRATIONS = 4


def as_yaml(spec):
    return yaml.safe_dump({name: value for name, value in spec.items() if value != {}}, sort_keys=False)


class Walk:
    def __init__(self, tree, url, random):
        self.tree = tree
        self.url = url
        self.random = random
        self.spec = {"extra_columns": {}, "names": {}} | yaml.safe_load(tree.spec)
        self.spec["key"] = {name: {"type": column_type} for name, column_type in self.spec["key"].items()}
        self.previous_release = tree.root.with_name("previous")
        self.delivered = []
        self.catalogs = {"base": set()}  # by revision, oldest first
        self.counts = Counter()

    def start(self):
        """Deploy the tree as it is, whichever release of inboxgen generated it."""
        self._migrate()
        self._deploy()

    def step(self):
        """Edit the spec, and release it unless inboxgen rejects the change."""
        spec, edits = edited(self.spec, self.random)
        self.counts["steps"] += 1
        print(f"{self.counts['steps']}: {', '.join(edits)}")
        answer = self._generate(spec)
        if answer.code == REJECTED and self.tree.lock.unsettled:
            self._settle()
            answer = self._generate(spec)
        if answer.code == REJECTED:
            code = re.findall(r"\bR\d{3}\b", answer.output)[0]
            print(f"   rejected with {code}")
            self.counts[f"rejected with {code}"] += 1
            return
        assert answer.code == 0, answer.output
        self.spec = spec
        self.counts["accepted steps"] += 1
        self._release(answer.output)
        if self.random.random() < 0.5:
            self._settle()

    def finish(self):
        """Undo each migration, and compare the final schema with a fresh upgrade and a fresh schema.sql."""
        self._settle()
        checked = self.tree.inboxgen("check", SPEC)
        assert checked.code == 0, checked.output
        *earlier, (_, final) = self.catalogs.items()
        for revision, expected in reversed(earlier):
            self.tree.migrate(self.url, f"{CONSENT} downgrade {revision}")
            self._compare(expected, f"the downgrade to {revision}")
        self.tree.migrate(self.url, f"{CONSENT} upgrade head")
        self._compare(final, "a fresh upgrade")
        self.tree.migrate(self.url, f"{CONSENT} downgrade base")
        run_script(self.url, self.tree.files()[f"golden/orders/{self.url.get_backend_name()}/schema.sql"])
        self._compare(final, "a fresh schema.sql")

    def _generate(self, spec):
        before = self.tree.files()
        answer = self.tree.new(as_yaml(spec), "--configure")  # After a rename, env.py must use `with_inbox`.
        if answer.code == REJECTED:
            (self.tree.root / SPEC).write_text(before[SPEC])
            assert self.tree.files() == before, "a rejected edit changed the tree"
        return answer

    def _settle(self):
        for _ in range(MAX_CONTRACT_MIGRATIONS):
            if self.tree.lock.unsettled:
                print("   --settled")
                self._release(self.tree.generate("--settled"))
        assert not self.tree.lock.unsettled

    def _release(self, summary):
        """Migrate and deploy in the order that the summary gives, with deliveries in between."""
        summary = " ".join(summary.split())
        if self.tree.lock.head not in self.catalogs:
            self.counts["migrations"] += 1
            is_code_first = re.search(r"\d\. (Code first|Migrate once)", summary)
            is_stopped = self.url.get_backend_name() == "sqlite" and "stop the previous release" in summary
            if is_code_first:
                self._deliver(self.tree.root, "new code on the old schema")
            self._migrate()
            if not is_code_first and not is_stopped:
                self._deliver(self.previous_release, "old code on the new schema")
        else:
            self.tree.migrate(self.url, "check")
        self._verify()
        self._deploy()

    def _migrate(self):
        self.tree.migrate(self.url, f"{CONSENT} upgrade head", "check")
        self.catalogs[self.tree.lock.head] = catalog(self.url)

    def _verify(self):
        answer = self.tree.inboxgen("verify", SPEC)
        errors = re.findall(r"error\[.*", answer.output)
        assert answer.code == (1 if errors else 0), answer.output
        assert all(SERVER_SETTING.match(error) for error in errors), answer.output

    def _deploy(self):
        self._deliver(self.tree.root, "new code on the new schema")
        shutil.rmtree(self.previous_release, ignore_errors=True)
        shutil.copytree(self.tree.root / "orders_inbox", self.previous_release / "orders_inbox")

    def _deliver(self, folder, situation):
        """Deliver a new message, and then redeliver every message so far."""
        message_id = f"m{len(self.delivered)}"
        self.delivered.append(message_id)
        found = run(outcomes, folder, self.url, [message_id, *self.delivered])
        assert found == ["PROCESSED"] + ["DUPLICATE"] * len(self.delivered), f"{situation}: {found}"
        self.counts.update({situation: 1, "deliveries": len(found)})

    def _compare(self, expected, action):
        found = catalog(self.url)
        assert found == expected, f"after {action}:\nunexpected: {found - expected}\nmissing: {expected - found}"
        self.counts["schema comparisons"] += 1
