"""Write the site's pages to build/website/, and run Zensical there. Zensical reads one folder, and has no hooks."""

import argparse
import shutil
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import tomlkit

from website import command_help, pages

SOURCE = Path(__file__).parent
PROJECT = pages.ROOT / "build/website"
ZENSICAL = (sys.executable, "-m", "zensical")


def main() -> int:
    parser = argparse.ArgumentParser("python -m website", description="Build the manual's site, or preview it.")
    parser.add_argument("action", choices=("build", "serve"))
    action = parser.parse_args().action

    shutil.rmtree(PROJECT, ignore_errors=True)
    (PROJECT / "docs").mkdir(parents=True)
    for asset in (SOURCE / "site.css", *pages.ROOT.glob("docs/*.svg")):
        shutil.copy(asset, PROJECT / "docs")
    generated = pages.explanations() | command_help.pages()
    write_project(generated)
    if action == "build":
        return subprocess.call([*ZENSICAL, "build", "--strict"], cwd=PROJECT)

    with subprocess.Popen([*ZENSICAL, "serve"], cwd=PROJECT) as server:
        try:
            # Zensical watches only the copies.
            while server.poll() is None:
                time.sleep(1)
                with suppress(FileNotFoundError):  # An editor can remove a file while it saves it.
                    write_project(generated)
        except KeyboardInterrupt:
            return 0
        finally:
            server.terminate()
    return server.returncode


def write_project(generated: dict[str, str]) -> None:
    """Write the settings and the pages that have changed."""
    settings = tomlkit.parse((SOURCE / "zensical.toml").read_text(encoding="utf-8")).unwrap()
    settings["project"]["nav"] = pages.navigation(generated)
    files = {f"docs/{name}": pages.for_site(text) for name, text in (pages.written() | generated).items()}
    for name, text in (files | {"zensical.toml": tomlkit.dumps(settings)}).items():
        path = PROJECT / name
        if not path.exists() or path.read_text(encoding="utf-8") != text:
            path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    sys.exit(main())
