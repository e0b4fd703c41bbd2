"""What host_tools/virtual/system.py calls of the C library, where there are no signals: nothing."""


class open:
    def __init__(self, library):
        pass

    def func(self, result, name, arguments):
        return lambda *values: 0
