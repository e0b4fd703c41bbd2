"""I2C, SPI and UART, which talk to the fake devices of a `Circuit`."""

from host_tools.virtual.hardware.chip import Chip, Peripheral
from host_tools.virtual.hardware.circuit import NotImitated

ENODEV = 19
ATTACH = "attach one in the project's desk/wiring.py: circuit.%s"
UART_BYTES = 256  # that a UART buffers


def _bytes(data) -> bytes:
    return data.encode() if isinstance(data, str) else bytes(data)


def _check_bus(chip: Chip, name: str, id: int) -> None:
    if chip.spec.is_board and chip.integer(id) not in chip.spec.buses[name]:
        raise ValueError("%s(%d) doesn't exist on the %s" % (name, id, chip.spec.title))


def _check_pins(chip: Chip, use: str, *pins) -> None:
    for pin in pins:
        if chip.spec.is_board and pin is not None and pin != -1:
            chip.pin(pin, use)


def _fill(buffer, data: bytes) -> None:
    memoryview(buffer)[: len(data)] = data


class I2C(Peripheral):
    """All I2C buses of a board are one. As on a real one, an absent device raises ENODEV."""

    def __init__(self, id=0, *, scl=None, sda=None, freq=400000, timeout=50000) -> None:
        _check_bus(self.chip, "I2C", 0 if id == -1 else id)
        _check_pins(self.chip, "output", scl, sda)
        self._written: bytes | None = None  # of a transfer that `start` has begun

    def init(self, *, scl=None, sda=None, freq=400000, timeout=50000) -> None:
        """Neither pins nor speed matter to a fake device."""

    def deinit(self) -> None:
        """A fake bus holds no pins."""

    def _device(self, address: int):
        self.chip.check()
        if address not in self.chip.circuit.i2c:
            how = ATTACH % ("attach_i2c(0x%02X)" % address)
            raise OSError(ENODEV, "no I2C device has the address 0x%02X; %s" % (address, how))
        return self.chip.circuit.i2c[address]

    def scan(self) -> list:
        return sorted(self.chip.circuit.i2c)

    def readfrom(self, addr, nbytes, stop=True) -> bytes:
        if not self.chip.circuit.sensor_replies():
            raise OSError(ENODEV, "ENODEV")
        return bytes(self._device(addr).read(nbytes))

    def readfrom_into(self, addr, buf, stop=True) -> None:
        _fill(buf, self.readfrom(addr, len(buf)))

    def writeto(self, addr, buf, stop=True) -> int:
        self._device(addr).write(_bytes(buf))
        return len(buf)

    def writevto(self, addr, vector, stop=True) -> int:
        return self.writeto(addr, b"".join([_bytes(part) for part in vector]))

    def readfrom_mem(self, addr, memaddr, nbytes, *, addrsize=8) -> bytes:
        self.writeto_mem(addr, memaddr, b"", addrsize=addrsize)
        return self.readfrom(addr, nbytes)

    def readfrom_mem_into(self, addr, memaddr, buf, *, addrsize=8) -> None:
        _fill(buf, self.readfrom_mem(addr, memaddr, len(buf), addrsize=addrsize))

    def writeto_mem(self, addr, memaddr, buf, *, addrsize=8) -> None:
        self.writevto(addr, (memaddr.to_bytes(addrsize // 8, "big"), buf))

    # The bytes of a transfer one by one: the first one has the address.

    def start(self) -> None:
        self.stop()
        self._written = b""

    def write(self, buf) -> int:
        if self._written is None:
            raise OSError("I2C.write() comes after start()")
        self._written += _bytes(buf)
        return len(buf) if self._written[0] >> 1 in self.chip.circuit.i2c else 0

    def readinto(self, buf, nack=True) -> None:
        if not self._written:
            raise OSError("I2C.readinto() comes after start() and the address")
        self.readfrom_into(self._written[0] >> 1, buf)

    def stop(self) -> None:
        written, self._written = self._written, None
        if written and not written[0] & 1:
            self.writeto(written[0] >> 1, written[1:])


class SoftI2C(I2C):
    def __init__(self, scl, sda, *, freq=400000, timeout=50000) -> None:
        super().__init__(scl=scl, sda=sda)


class SPI(Peripheral):
    """A real bus can't tell that no device is there. This one says so, and reads no nonsense."""

    MSB, LSB = 0, 1

    def __init__(self, id, baudrate=1000000, **settings) -> None:
        if id not in ("soft", -1):
            _check_bus(self.chip, "SPI", id)
        self._id = id
        self.init(baudrate, **settings)

    def init(
        self, baudrate=1000000, *, polarity=0, phase=0, bits=8, firstbit=MSB, sck=None, mosi=None,
        miso=None,
    ) -> None:  # fmt: skip
        _check_pins(self.chip, "output", sck, mosi)
        _check_pins(self.chip, "input", miso)

    def deinit(self) -> None:
        """A fake bus holds no pins."""

    def _device(self):
        self.chip.check()
        if self._id not in self.chip.circuit.spi:
            how = ATTACH % ("attach_spi(%r)" % self._id)
            raise OSError(ENODEV, "SPI bus %s has no device; %s" % (self._id, how))
        return self.chip.circuit.spi[self._id]

    def write(self, buf) -> None:
        self._device().write(_bytes(buf))

    def read(self, nbytes, write=0) -> bytes:
        return bytes(self._device().read(nbytes))

    def readinto(self, buf, write=0) -> None:
        _fill(buf, self.read(len(buf)))

    def write_readinto(self, write_buf, read_buf) -> None:
        self.write(write_buf)
        self.readinto(read_buf)


class SoftSPI(SPI):
    def __init__(self, baudrate=500000, **settings) -> None:
        super().__init__("soft", baudrate, **settings)


class UART(Peripheral):
    """Without a device nothing arrives. The last bytes written are the output "uartN"."""

    INV_RX, INV_CTS, INV_TX, INV_RTS = 4, 8, 32, 64
    RTS, CTS = 1, 2
    IRQ_RX, IRQ_BREAK, IRQ_RXIDLE = 1, 2, 4096

    def __init__(self, id, *args, **settings) -> None:
        _check_bus(self.chip, "UART", id)
        self._id, self._buffer, self._timeout_ms = id, b"", 0
        self.init(*args, **settings)

    def init(
        self, baudrate=9600, bits=8, parity=None, stop=1, *, tx=None, rx=None, txbuf=None,
        rxbuf=None, timeout=None, timeout_char=None, invert=None, flow=None, rts=None, cts=None,
    ) -> None:  # fmt: skip
        _check_pins(self.chip, "output", tx, rts)
        _check_pins(self.chip, "input", rx, cts)
        if bits not in (0, 5, 6, 7, 8) or stop not in (0, 1, 2):
            raise ValueError("invalid data bits or stop bits")
        if timeout is not None:
            self._timeout_ms = self.chip.integer(timeout)

    def deinit(self) -> None:
        self._buffer = b""

    def any(self) -> int:
        device = self.chip.circuit.uart.get(self._id)
        if device and len(self._buffer) < UART_BYTES:
            self._buffer += bytes(device.read(UART_BYTES - len(self._buffer)))
        return len(self._buffer)

    def _take(self, is_enough):
        """What has come when that is enough, or the timeout is over; None if nothing has."""
        end = self.chip.now() + self._timeout_ms
        while not (self.any() and is_enough()) and self.chip.now() < end:
            self.chip.sleep(min(10, self._timeout_ms))
        return self._buffer or None

    def _pop(self, size: int) -> bytes:
        data, self._buffer = self._buffer[:size], self._buffer[size:]
        return data

    def read(self, nbytes=UART_BYTES):
        return self._take(lambda: len(self._buffer) >= nbytes) and self._pop(nbytes)

    def readline(self):
        data = self._take(lambda: b"\n" in self._buffer)
        return data and self._pop(data.find(b"\n") + 1 or len(data))

    def readinto(self, buf, nbytes=None):
        data = self.read(len(buf) if nbytes is None else min(nbytes, len(buf)))
        if data:
            _fill(buf, data)
        return data and len(data)

    def write(self, buf) -> int:
        data = _bytes(buf)
        self.chip.show("uart%d" % self._id, repr(data[-60:])[2:-1])
        if self._id in self.chip.circuit.uart:
            self.chip.circuit.uart[self._id].write(data)
        return len(data)

    def txdone(self) -> bool:
        return True

    def flush(self) -> None:
        """A write is done when it returns."""

    def sendbreak(self) -> None:
        raise NotImitated("machine", "UART.sendbreak")

    def irq(self, handler=None, trigger=0, hard=False):
        raise NotImitated("machine", "UART.irq")
