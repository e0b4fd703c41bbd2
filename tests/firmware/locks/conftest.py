from tests.firmware.locks.bench import node

__all__ = ["node"]
