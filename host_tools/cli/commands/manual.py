"""`raftctl manual`"""

import shutil
import sys

import click

from host_tools import manual as pages
from host_tools.cli.options import NOT_POSSIBLE, Failure
from host_tools.compat import is_terminal
from host_tools.ui import markdown

MAX_QUERY = 200  # characters


def _complete(context: click.Context, parameter: click.Parameter, start: str) -> list[str]:
    return [name for name in pages.PAGES if name.startswith(start)]


@click.command()
@click.argument("words", nargs=-1, metavar="[PAGE [SECTION] | WORDS]", shell_complete=_complete)
@click.option("--search", is_flag=True, help="Search even if the words name a page.")
def manual(words: tuple[str, ...], search: bool) -> None:
    """Show a page of the manual, or search it.

    Without arguments, this lists the pages. Words that name no page or section are searched for.
    The exit status is 2 if nothing is found.
    """
    query = " ".join(words).lower().split()
    if len(" ".join(query)) > MAX_QUERY:
        raise click.UsageError(f"give at most {MAX_QUERY} characters to search for")
    if search and not query:
        raise click.UsageError("--search needs a word to search for")
    if not query:
        text = _index()
    elif not search and (source := pages.text(query[0], " ".join(query[1:]))):
        text = markdown.render(source)
    else:
        text = _results(query)
    is_long = text.count("\n") + 1 >= shutil.get_terminal_size().lines
    if query and is_long and is_terminal(sys.stdout):
        click.echo_via_pager(text)
    else:
        click.echo(text)


def _index() -> str:
    lines = []
    for part, names in pages.PARTS.items():
        lines += [part, *(f"  {name:16} {pages.sections(name)[0].heading}" for name in names), ""]
    lines.append("`raftctl manual` shows a page by its name, and finds other words.")
    lines.append("`raftctl manual index` says which questions each page answers.")
    return "\n".join(lines)


def _results(query: list[str]) -> str:
    hits = pages.search(query)
    if not hits:
        raise Failure(
            f"the manual has nothing on {' '.join(query)!r}: try fewer or shorter words, or list "
            "the pages with `raftctl manual`",
            NOT_POSSIBLE,
        )
    return "\n".join(f"{section.command}\n    {excerpt}" for section, excerpt in hits)
