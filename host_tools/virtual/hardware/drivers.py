"""The drivers that stock firmware has built in: `dht`, `onewire`, `ds18x20` and `neopixel`."""

from host_tools.virtual.hardware.chip import Peripheral
from host_tools.virtual.hardware.circuit import NotImitated

ETIMEDOUT = 116
DS18B20 = 0x28  # the first byte of its address
CONVERSION_MS = 750
POWER_ON_CELSIUS = 85.0  # which a DS18B20 gives until its first conversion is done


class DHT22(Peripheral):
    """`measure` takes the readings "temperature" and "humidity"."""

    _DIGITS: int | None = 1

    def __init__(self, pin) -> None:
        self.pin = pin
        for name in "temperature", "humidity":
            self._read(name)  # so that it is known to be in use
        self._temperature = self._humidity = round(0.0, self._DIGITS) if self._DIGITS else 0

    def _read(self, name: str):
        value = self.chip.circuit.reading(self.chip.pin(self.pin), name)
        return round(float(value), self._DIGITS) if self._DIGITS else round(value)

    def measure(self) -> None:
        if not self.chip.circuit.sensor_replies():
            raise OSError(ETIMEDOUT, "ETIMEDOUT")
        self._temperature, self._humidity = self._read("temperature"), self._read("humidity")

    def temperature(self):
        return self._temperature

    def humidity(self):
        return self._humidity


class DHT11(DHT22):
    _DIGITS = None


class OneWireError(Exception):
    pass


def _by_bits(*args, **named) -> None:
    raise NotImitated("onewire", "OneWire.read... and write...")


class OneWire(Peripheral):
    """A bus with one DS18B20."""

    SEARCH_ROM, MATCH_ROM, SKIP_ROM = 0xF0, 0x55, 0xCC
    readbit = readbyte = readinto = writebit = writebyte = write = select_rom = _by_bits

    def __init__(self, pin) -> None:
        self.pin = pin

    def reset(self, required=False) -> bool:
        is_present = self.chip.circuit.sensor_replies()
        if required and not is_present:
            raise OneWireError("no sensor replies")
        return is_present

    def scan(self) -> list:
        if not self.reset():
            return []
        rom = bytearray((DS18B20, self.chip.pin(self.pin), self.chip.circuit.id, 0, 0, 0, 0))
        return [rom + bytes((self.crc8(rom),))]

    def crc8(self, data) -> int:
        crc = 0
        for byte in data:
            crc ^= byte
            for _ in range(8):
                crc = crc >> 1 ^ 0x8C * (crc & 1)
        return crc


class DS18X20(Peripheral):
    """As with a real one, a conversion of the reading "temperature" takes 750 ms."""

    def __init__(self, onewire) -> None:
        self.ow = onewire
        self._celsius = POWER_ON_CELSIUS
        self._converting: tuple | None = None  # (when it is done, the result)
        self._settings = b"\x4b\x46\x7f"  # two alarm limits, and 12 bits
        self._reading()

    def _reading(self) -> float:
        return self.chip.circuit.reading(self.chip.pin(self.ow.pin), "temperature")

    def scan(self) -> list:
        return self.ow.scan()

    def convert_temp(self) -> None:
        self.ow.reset(True)
        self._finish()
        # It mostly needs less than its data sheet allows; half as long for each bit less.
        ms = CONVERSION_MS * 4 // 5 >> 3 - (self._settings[2] >> 5 & 3)
        if not self._converting:
            self._converting = self.chip.now() + ms, round(self._reading() * 16) / 16

    def _finish(self) -> None:
        if self._converting and self.chip.now() >= self._converting[0]:
            self._celsius, self._converting = self._converting[1], None

    def read_temp(self, rom) -> float:
        self.ow.reset(True)
        if bytes(rom) != bytes(self.scan()[0]):
            raise OneWireError("the one sensor at that pin has the address %r" % self.scan()[0])
        self._finish()
        return self._celsius

    def read_scratch(self, rom) -> bytearray:
        sixteenths = int(self.read_temp(rom) * 16) & 0xFFFF
        data = bytearray(sixteenths.to_bytes(2, "little") + self._settings + b"\xff\x0c\x10")
        return data + bytes((self.ow.crc8(data),))

    def write_scratch(self, rom, buf) -> None:
        self._settings = bytes(buf[:3])


class NeoPixel(Peripheral):
    """`write` shows the output "colours": a list of tuples."""

    ORDER = 1, 0, 2, 3

    def __init__(self, pin, n, bpp=3, timing=1) -> None:
        self.pin, self.n, self.bpp, self.timing = pin, n, bpp, timing
        self.chip.pin(pin, "output")
        self.buf = bytearray(n * bpp)

    def __len__(self) -> int:
        return self.n

    def __setitem__(self, i, v) -> None:
        for j in range(self.bpp):
            self.buf[i * self.bpp + self.ORDER[j]] = v[j] & 255

    def __getitem__(self, i) -> tuple:
        return tuple([self.buf[i * self.bpp + self.ORDER[j]] for j in range(self.bpp)])

    def fill(self, v) -> None:
        for i in range(self.n):
            self[i] = v

    def write(self) -> None:
        self.chip.show("%d.colours" % self.chip.pin(self.pin), [self[i] for i in range(self.n)])
