from tests.brokers.transport.conftest import engine, service, target

__all__ = ["engine", "service", "target"]
