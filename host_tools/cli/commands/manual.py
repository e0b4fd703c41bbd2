"""`raftctl manual`"""

import sys

import click

from host_tools import manual as pages


@click.command()
@click.argument(
    "page", type=click.Choice(list(pages.PAGES), False), required=False, metavar="[PAGE]"
)
def manual(page: str | None) -> None:
    """Show a page of the manual, or list the pages."""
    if page is None:
        for name in pages.PAGES:
            click.echo(f"{name:16} {pages.title(name)}")
    elif sys.stdout.isatty():
        click.echo_via_pager(pages.text(page))
    else:
        click.echo(pages.text(page), nl=False)
