"""Follow a page's code blocks the way a reader does."""

import os
import re
import subprocess
import sys
from contextlib import chdir, redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path
from unittest.mock import patch

from inboxgen import cli
from tests.support.pages import assert_excerpt
from tests.support.warm_start import warm

FILE_HEADER = re.compile(r"# (Add to )?(\S+)\n")
EXPORT = re.compile(r"^export (\w+)=(\S+)$", re.MULTILINE)
# A script that generates, after at most some lines whose effects outlast their shell.
GENERATES = re.compile(r"((?:(?:export|pip install) [^\n]*\n)*)inboxgen (new [\w .-]+)(?:\n|; |\Z)(.*)", re.DOTALL)
INSTALLED = str(Path(__file__).with_name("installed"))


class Terminal:
    """A working directory, with exported variables that persist between commands.

    With `starts_warm`, programs skip their slow imports, and a script's first `inboxgen new` runs in this process.
    """

    def __init__(self, directory, *, starts_warm=True):
        self.directory = directory
        self.output = ""
        self._starts_warm = starts_warm
        self.environment = (warm() if starts_warm else os.environ) | {
            "PATH": os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"])),
            "PYTHONPATH": os.pathsep.join(filter(None, (INSTALLED, os.environ.get("PYTHONPATH")))),
            # `pip install` then only confirms that the installed version meets the documented requirement.
            "PIP_NO_INDEX": "1",
            # A reader lacks this environment's plugins, which load slowly.
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        }

    def follow(self, block):
        """Run a shell block, compare text or a diff with the last output, or write the file that the block names."""
        if block.language == "sh":
            # `diff` exits with 1 if it shows a change.
            self.run(block.text, exit_code=1 if block.text.startswith("inboxgen diff") else 0)
        elif block.language == "diff":
            assert_excerpt(block.text, self.output)
        elif block.language == "text":
            assert self.output == block.text, self.output
        else:
            self.write(block.text)

    def write(self, text):
        header = FILE_HEADER.match(text)
        assert header, f"the first line must name a file:\n{text}"
        append, name = header.groups()
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a" if append else "w", encoding="utf-8") as file:
            file.write(text)

    def edit(self, name, old, new):
        file = self.directory / name
        assert old in file.read_text(encoding="utf-8")
        file.write_text(file.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")

    def add_extras(self, entries):
        """Write the spec's `extras`, in place of any that it has, and regenerate."""
        spec = self.directory / "orders.yaml"
        others = re.sub(r"(?m)^extras: .*\n", "", spec.read_text(encoding="utf-8"))
        spec.write_text(f"{others}extras: [{', '.join(entries)}]\n", encoding="utf-8")
        self.run("inboxgen new orders.yaml")

    def run(self, script, exit_code=0):
        if sys.platform == "win32":
            self.output = "".join(self._run_in_cmd(line, exit_code) for line in script.splitlines())
        elif self._starts_warm and exit_code == 0 and (parts := GENERATES.fullmatch(script)):
            before, arguments, after = parts.groups()
            self.output = self._run_in_bash(before) + self._run_inboxgen(arguments.split()) + self._run_in_bash(after)
        else:
            self.output = self._run_in_bash(script, exit_code)

    def _run_in_bash(self, script, exit_code=0):
        output = self._output_of(["bash", "-euxc", script], exit_code)
        self.environment.update(EXPORT.findall(script))
        return output

    def _run_inboxgen(self, arguments):
        with (
            chdir(self.directory),
            patch.dict(os.environ, self.environment, clear=True),
            redirect_stdout(StringIO()) as output,
            redirect_stderr(StringIO()) as errors,
        ):
            exit_code = cli.run(arguments)
        assert exit_code == 0, output.getvalue() + errors.getvalue()
        return output.getvalue()

    def _run_in_cmd(self, line, exit_code):
        """Run a line in cmd.exe, where a reader types `set` instead of `export`."""
        if variables := EXPORT.findall(line):
            self.environment.update(variables)
            return ""
        return self._output_of(line, exit_code, shell=True)

    def _output_of(self, command, exit_code, shell=False):
        result = subprocess.run(
            command, shell=shell, cwd=self.directory, env=self.environment, capture_output=True, text=True
        )
        assert result.returncode == exit_code, result.stdout + result.stderr
        return result.stdout

    def start(self, command):
        """Start a long-running command, as in a second terminal."""
        return subprocess.Popen(["bash", "-c", f"exec {command}"], cwd=self.directory, env=self.environment)
