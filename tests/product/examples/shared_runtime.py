"""Let generated packages import the runtime itself, so that a type checker need not read a copy for each."""

import re

CORE_IMPORT = re.compile(r"from ([\w.]*\._core|inboxgen_runtime)\b")


def without_copied_runtime(files: dict[str, str]) -> dict[str, str]:
    return {
        path: CORE_IMPORT.sub("from inboxgen.runtime", text) for path, text in files.items() if "/_core/" not in path
    }
