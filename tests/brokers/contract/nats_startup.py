"""Start NATS workers with a subject filter, and read why one did not start."""

from unittest import mock


def start_filtered(service, suffixes, *options):
    name = service.source.name
    subjects = ",".join(f"{name}.{suffix}" for suffix in suffixes)
    with mock.patch.object(service.source, "name", f"{name}/{subjects}"):
        return service.start(*options)


def startup_error(worker):
    assert worker.wait() == 3
    (line,) = worker.log().splitlines()
    assert "secret" not in line
    return line
