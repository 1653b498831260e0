"""A Shopify inbox keeps its keys. `shopify_tree/` has the spec, lock file and immutable files of release 0.3."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

from tests.support.releases import Tree
from tests.support.typed_producers import with_handles
from tests.support.warm_start import warm


def test_released_tree_needs_no_confirmation_and_has_the_same_key_in_both_spellings(tmp_path):
    tree = Tree(shutil.copytree(Path(__file__).parent / "shopify_tree", tmp_path / "tree"))
    head = tree.lock.head
    assert "E375" in tree.inboxgen("regenerate").output
    assert "R624" not in tree.generate(spec=with_handles(tree.spec))
    assert tree.lock.head == head
    for header in ("X-Shopify-Webhook-Id", "Shopify-Webhook-Id"):
        command = [sys.executable, "-m", "orders_inbox", "decode", "-", "--json", "--header", f"{header}=w1"]
        output = subprocess.check_output(command, cwd=tree.root, env=warm(), input=b"{}")
        assert json.loads(output)[0]["key"] == {"event_id": "w1"}
