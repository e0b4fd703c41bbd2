"""Renders a page of the manual for a terminal or a pipe."""

from rich.console import Console, ConsoleOptions, RenderResult
from rich.markdown import CodeBlock, Heading, Markdown, TableElement
from rich.segment import Segment
from rich.table import Table
from rich.theme import Theme

from host_tools.ui import tables

MAX_WIDTH = 100
THEME = Theme({"markdown.code": "cyan"})  # without rich's black background


class _Heading(Heading):
    """Underlined with characters, so that it stands out without colours too."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        yield self.text
        yield ("=" if self.tag == "h1" else "-") * min(len(self.text), options.max_width)


class _Code(CodeBlock):
    """Indented and never wrapped, so that code can be copied and diagrams keep their shape."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        for line in self.text.plain.rstrip().splitlines():
            yield Segment(f"    {line}\n")


class _Table(TableElement):
    """Folds a word that is wider than its column, where rich would cut it off."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        for table in super().__rich_console__(console, options):
            if isinstance(table, Table):
                table.show_edge = False
                for column in table.columns:
                    column.overflow = "fold"
            yield table


class _Page(Markdown):
    elements = Markdown.elements | {
        "heading_open": _Heading,
        "code_block": _Code,
        "fence": _Code,
        "table_open": _Table,
    }


def render(source: str) -> str:
    """That Markdown as text for stdout, with colours only if that is a terminal."""
    console = tables.console()
    with console.use_theme(THEME), console.capture() as capture:
        console.print(_Page(source), width=min(console.width, MAX_WIDTH), crop=False)
    return "\n".join(line.rstrip() for line in capture.get().splitlines())
