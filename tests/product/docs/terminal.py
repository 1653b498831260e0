"""Follow a page's code blocks the way a reader does."""

import os
import re
import subprocess
import sys
from pathlib import Path

FILE_HEADER = re.compile(r"# (Add to )?(\S+)\n")
EXPORT = re.compile(r"^export (\w+)=(\S+)$", re.MULTILINE)


class Terminal:
    """A working directory, with exported variables that persist between commands."""

    def __init__(self, directory):
        self.directory = directory
        self.output = ""
        self.environment = os.environ | {
            "PATH": os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"])),
            # `pip install` then only confirms that the installed version meets the documented requirement.
            "PIP_NO_INDEX": "1",
        }

    def follow(self, block):
        """Run a shell block, compare a text block with the last output, or write the file that the block names."""
        if block.language == "sh":
            self.run(block.text)
        elif block.language == "text":
            assert self.output == block.text, self.output
        else:
            self.write(block.text)

    def write(self, text):
        header = FILE_HEADER.match(text)
        assert header, f"the first line must name a file:\n{text}"
        append, name = header.groups()
        with (self.directory / name).open("a" if append else "w", encoding="utf-8") as file:
            file.write(text)

    def run(self, script):
        if sys.platform == "win32":
            self.output = "".join(map(self._run_in_cmd, script.splitlines()))
        else:
            self.output = self._output_of(["bash", "-euxc", script])
            self.environment.update(EXPORT.findall(script))

    def _run_in_cmd(self, line):
        """Run a line in cmd.exe, where a reader types `set` instead of `export`."""
        if variables := EXPORT.findall(line):
            self.environment.update(variables)
            return ""
        return self._output_of(line, shell=True)

    def _output_of(self, command, shell=False):
        result = subprocess.run(
            command, shell=shell, cwd=self.directory, env=self.environment, capture_output=True, text=True
        )
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    def start(self, command):
        """Start a long-running command, as in a second terminal."""
        return subprocess.Popen(["bash", "-c", f"exec {command}"], cwd=self.directory, env=self.environment)
