from tests.brokers.transport.conftest import engine

__all__ = ["engine"]
