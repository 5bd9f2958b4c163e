"""docs/reference/cli.md describes every command, argument and option of `hearth`."""

import re

import click
import pytest

from hearth.cli import main
from tests.support.cli import commands
from tests.support.paths import ROOT

TEXT = (ROOT / "docs/reference/cli.md").read_text()


COMMANDS = dict(commands(main, ("hearth",)))
SHARED = {"--json"}
"""Options that the commands of a group share. The page lists them once for the group."""


def where(path: str) -> str:
    """Return the part of the page about a command."""
    inside = path.removeprefix("hearth admin ")
    if inside != path:
        found = re.search(rf"^\| `{re.escape(inside)}\b.*$", TEXT, re.MULTILINE)
        return found[0] if found else ""
    start = TEXT.find(f"## {path}\n") if path != "hearth" else 0
    if start < 0:
        return ""
    end = TEXT.find("\n## ", start + 1)
    return TEXT[start : end if end >= 0 else None]


@pytest.mark.parametrize(
    "path", [path for path, each in COMMANDS.items() if not isinstance(each, click.Group)]
)
def test_every_argument_and_option_is_documented(path: str) -> None:
    part = where(path)
    assert part, path
    for parameter in COMMANDS[path].params:
        if isinstance(parameter, click.Argument):
            assert parameter.make_metavar(click.Context(COMMANDS[path])) in part
        elif parameter.opts[0] not in SHARED and not parameter.hidden:
            assert parameter.opts[0] in part


@pytest.mark.parametrize("path", ["hearth", "hearth admin"])
def test_shared_options_are_documented_for_their_group(path: str) -> None:
    for parameter in COMMANDS[path].params:
        assert parameter.opts[0] in where(path)


def test_the_page_describes_no_missing_command() -> None:
    named = re.findall(r"^\| `([a-z ]+(?:\b-[a-z]+)?)", TEXT, re.MULTILINE)
    assert {f"hearth admin {name.strip()}" for name in named} <= COMMANDS.keys()


def test_every_command_and_option_has_a_help_text() -> None:
    for path, command in COMMANDS.items():
        assert (command.help or "").strip().endswith("."), path
        for parameter in command.params:
            if isinstance(parameter, click.Option) and not parameter.hidden:
                assert (parameter.help or "").endswith("."), (path, parameter.name)
