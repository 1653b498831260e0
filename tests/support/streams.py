"""Replacements for the standard streams, as a program uses them to capture a command's output."""

import io


class Writer:
    """A stream with only the methods that `print` calls, such as an adapter to a logger."""

    def __init__(self) -> None:
        self._text = io.StringIO()

    def write(self, text: str) -> int:
        return self._text.write(text)

    def flush(self) -> None:
        pass

    def getvalue(self) -> str:
        return self._text.getvalue()


class ClosedStream(io.StringIO):
    """A stream that has no file descriptor, and whose reader is gone."""

    def __init__(self) -> None:
        super().__init__()
        self.rejected: list[str] = []

    def write(self, text: str) -> int:
        if not text:  # click writes empty values to find out whether a stream is binary.
            return super().write(text)
        self.rejected.append(text)
        raise BrokenPipeError


TEXT_STREAMS = [io.StringIO, Writer]
