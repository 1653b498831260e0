"""An application's exception that can be neither formatted nor sent to another process."""


class FaultyError(ValueError):
    """A ValueError, because the runtime quotes the text of those that a decoder raises."""

    def __str__(self) -> str:
        raise RuntimeError("no text")

    def __repr__(self) -> str:
        raise RuntimeError("no representation")

    def __reduce__(self) -> str:
        raise TypeError("cannot be pickled")
