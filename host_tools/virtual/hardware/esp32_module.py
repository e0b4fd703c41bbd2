"""The module `esp32`."""

from host_tools.virtual.hardware import nor
from host_tools.virtual.hardware.arguments import as_bytes, integer
from host_tools.virtual.hardware.chip import Chip, Peripheral
from host_tools.virtual.hardware.circuit import missing
from host_tools.virtual.wear import NVS_HANDLE_BYTES

ENOENT = 2
MAX_NAME = 15  # characters of a namespace or a key of the NVS


class Nvs(Peripheral):
    """As in ESP-IDF, each change is written at once. No handle is ever closed."""

    def __init__(self, namespace: str) -> None:
        self._namespace = _checked(namespace)
        self.chip.take_idf(NVS_HANDLE_BYTES)

    def set_i32(self, key: str, value: int) -> None:
        self.chip.nvs_put(self._namespace, _checked(key), int(integer(value)))

    def set_blob(self, key: str, value) -> None:
        self.chip.nvs_put(self._namespace, _checked(key), as_bytes(value))

    def get_i32(self, key: str) -> int:
        return self._get(key, int)

    def get_blob(self, key: str, buffer) -> int:
        value = self._get(key, bytes)
        if len(value) > len(buffer):
            raise OSError(-0x110C, "ESP_ERR_NVS_INVALID_LENGTH")
        buffer[: len(value)] = value
        return len(value)

    def erase_key(self, key: str) -> None:
        self._get(key, (int, bytes))
        self.chip.nvs_put(self._namespace, key, None)

    def commit(self) -> None:
        self.chip.check()

    def _get(self, key: str, types):
        value = self.chip.nvs_get(self._namespace, key)
        if not isinstance(value, types):
            raise OSError(-0x1102, "ESP_ERR_NVS_NOT_FOUND")
        return value


def _checked(name: str) -> str:
    if len(name) > MAX_NAME:
        raise OSError(-0x1109, "ESP_ERR_NVS_KEY_TOO_LONG")
    return name


class Partitions:
    """Stands for the class `Partition`."""

    BOOT, RUNNING = 0, 1
    TYPE_APP, TYPE_DATA = nor.TYPE_APP, nor.TYPE_DATA

    def __init__(self, chip: Chip) -> None:
        self._chip = chip

    def __call__(self, id):
        found = (
            self.find()
            if id in (self.BOOT, self.RUNNING)
            else self._chip.partitions(lambda label, kind: label == id)
        )
        if not found:
            raise OSError(ENOENT)
        return found[0]

    def find(self, type=TYPE_APP, subtype=0xFF, label=None, block_size=nor.BLOCK_BYTES) -> list:
        return self._chip.partitions(
            lambda own, kind: (
                kind[0] == type and subtype in (0xFF, kind[1]) and label in (None, own)
            )
        )


def attributes(chip: Chip) -> dict:
    def wake_on_ext0(pin=None, level=False) -> None:
        wake_on_ext1(() if pin is None else (pin,), level)

    def wake_on_ext1(pins=None, level=False) -> None:
        for number in [chip.pin(pin, "waking") for pin in pins or ()]:
            chip.input(number)
            chip.wake_levels[number] = 1 if level else 0

    def wake_on_gpio(pins=None, level=False) -> None:
        """Other pins than those of `Spec.wake` end only a light sleep."""
        wake_on_ext1([pin for pin in pins or () if chip.pin(pin) in chip.spec.wake], level)

    found = {
        "NVS": chip.bound(Nvs)["Nvs"], "Partition": Partitions(chip), "HEAP_DATA": 4,
        "HEAP_EXEC": 1, "idf_heap_info": lambda capabilities: chip.idf_heap(),
        "wake_on_ext0": wake_on_ext0, "wake_on_ext1": wake_on_ext1, "wake_on_gpio": wake_on_gpio,
        "WAKEUP_ALL_LOW": False, "WAKEUP_ANY_HIGH": True, "raw_temperature": lambda: 120,
        "mcu_temperature": lambda: 49,
    }  # fmt: skip
    found.update(missing("esp32", "PCNT RMT ULP gpio_deep_sleep_hold wake_on_touch wake_on_ulp"))
    return {name: found[name] for name in found if name not in chip.spec.lacks}
