"""`framebuf`, on which the drivers of displays are built.

It has no font. `text` draws a box for each character, and the output "display" has the texts that
were drawn since the last `fill`, from top to bottom.
"""

from host_tools.virtual.hardware.chip import Peripheral
from host_tools.virtual.hardware.circuit import NotImitated

FORMATS = {
    "MONO_VLSB": 0, "MVLSB": 0, "RGB565": 1, "GS4_HMSB": 2, "MONO_HLSB": 3, "MONO_HMSB": 4,
    "GS2_HMSB": 5, "GS8": 6,
}  # fmt: skip
BITS = 1, 16, 4, 1, 1, 2, 8  # of a pixel, by format
FIRST_IS_HIGH = 2, 3  # formats whose left pixel has the highest bits of a byte
MAX_TEXTS = 32


class FrameBuffer(Peripheral):
    def __init__(self, buffer, width, height, format, stride=None) -> None:
        # Drivers have attributes of their own with the plain names.
        self._fb_data, self._fb_width, self._fb_height = buffer, width, height
        self._fb_format, self._fb_texts = format, {}
        self._fb_row_bytes = (
            ((stride or width) * BITS[format] + 7) // 8 if format else stride or width
        )

    def _place(self, x: int, y: int) -> tuple:
        """(byte, shift, mask) of a pixel that has at most 8 bits."""
        if not self._fb_format:
            return y // 8 * self._fb_row_bytes + x, y % 8, 1
        bits = BITS[self._fb_format]
        byte, shift = divmod(x * bits, 8)
        if self._fb_format in FIRST_IS_HIGH:
            shift = 8 - bits - shift
        return y * self._fb_row_bytes + byte, shift, (1 << bits) - 1 & 255

    def _pixel(self, x: int, y: int, c=None):
        if not (0 <= x < self._fb_width and 0 <= y < self._fb_height):
            return None
        data, (at, shift, mask) = self._fb_data, self._place(x, y)
        is_wide = self._fb_format == FORMATS["RGB565"]
        if c is None:
            return data[at] | data[at + 1] << 8 if is_wide else data[at] >> shift & mask
        data[at] = data[at] & ~(mask << shift) | ((c != 0 if mask == 1 else c) & mask) << shift
        if is_wide:
            data[at + 1] = c >> 8 & 255
        return None

    def pixel(self, x, y, c=None):
        return self._pixel(x, y, c)

    def _box(self, x: int, y: int, w: int, h: int, c: int) -> None:
        for row in range(max(0, y), min(y + h, self._fb_height)):
            for column in range(max(0, x), min(x + w, self._fb_width)):
                self._pixel(column, row, c)

    def fill(self, c) -> None:
        if c:
            self._box(0, 0, self._fb_width, self._fb_height, c)
        else:
            self._fb_data[:] = bytes(len(self._fb_data))
        if self._fb_texts:
            self._fb_texts = {}
            self.chip.show("display", "")

    def fill_rect(self, x, y, w, h, c) -> None:
        self._box(x, y, w, h, c)

    def hline(self, x, y, w, c) -> None:
        self._box(x, y, w, 1, c)

    def vline(self, x, y, h, c) -> None:
        self._box(x, y, 1, h, c)

    def rect(self, x, y, w, h, c, f=False) -> None:
        edges = (x, y, w, 1), (x, y + h - 1, w, 1), (x, y, 1, h), (x + w - 1, y, 1, h)
        for left, top, width, height in [(x, y, w, h)] if f else edges:
            self._box(left, top, width, height, c)

    def line(self, x1, y1, x2, y2, c) -> None:
        steps = max(abs(x2 - x1), abs(y2 - y1), 1)
        for i in range(steps + 1):
            self._pixel(x1 + round((x2 - x1) * i / steps), y1 + round((y2 - y1) * i / steps), c)

    def ellipse(self, x, y, xr, yr, c, f=False, m=15) -> None:
        def is_inside(dx: int, dy: int) -> bool:
            return (dx / (xr + 0.5)) ** 2 + (dy / (yr + 0.5)) ** 2 <= 1

        for dx, dy in [(dx, dy) for dx in range(xr + 1) for dy in range(yr + 1)]:
            if is_inside(dx, dy) and (f or not (is_inside(dx + 1, dy) and is_inside(dx, dy + 1))):
                for quadrant, (right, down) in enumerate(((1, -1), (-1, -1), (-1, 1), (1, 1))):
                    if m >> quadrant & 1:
                        self._pixel(x + right * dx, y + down * dy, c)

    def poly(self, x, y, coords, c, f=False) -> None:
        raise NotImitated("framebuf", "FrameBuffer.poly")

    def text(self, s, x, y, c=1) -> None:
        if not isinstance(s, str):
            raise TypeError("can't convert '%s' object to str implicitly" % type(s).__name__)
        for i, character in enumerate(s):
            if character != " ":
                FrameBuffer.rect(self, x + 8 * i + 1, y, 6, 7, c)
        texts = self._fb_texts
        if (y, x) in texts or len(texts) < MAX_TEXTS:
            texts[y, x] = s
        self.chip.show("display", "\n".join([texts[place] for place in sorted(texts)]))

    def _pixels(self) -> list:
        rows, columns = range(self._fb_height), range(self._fb_width)
        return [(x, y, self._pixel(x, y)) for y in rows for x in columns]

    def scroll(self, xstep, ystep) -> None:
        for x, y, c in self._pixels():
            self._pixel(x + xstep, y + ystep, c)

    def blit(self, fbuf, x, y, key=-1, palette=None) -> None:
        source = FrameBuffer(*fbuf) if isinstance(fbuf, (tuple, list)) else fbuf
        for column, row, c in source._pixels():
            c = palette._pixel(c, 0) if palette else c
            if c != key:
                self._pixel(x + column, y + row, c)
