"""Each command of `hearth admin` has a counterpart in the console, or a reason why it has none."""

import inspect
import re

import click

from hearth.actions.console.allowlist import ALLOWED_OPERATIONS
from hearth.cli import main
from tests.support.cli import commands

INSTEAD = {
    "add_member": ("guild join",),
    "change_server_settings": ("cert",),  # tls.more_names
    "create_bot_for": ("bot create",),
    "export_guild_for_download": ("guild export",),
    "read_guild_messages": ("messages", "message show"),
    "decide_kept_restrictions": ("restriction lift", "restriction keep"),
    "start_task": ("search rebuild", "stats", "check", "compact"),
    "steer_import": ("import start", "import resume", "import finish"),
    "steer_author_as_operator": tuple(
        f"author {step}" for step in ("assign", "decline", "release", "restore", "link", "erase")
    ),
}
"""The console's operations for commands whose own function names none of them."""

TERMINAL = {
    "confirm-removals": "vouches for the group map, which must be checked in the config file",
    "user token": "prints a token",
    "bot token": "prints a token",
    "metrics-token": "prints a token",
    "user export": "writes private messages to a file",
    "backup": "writes all data, unencrypted, to any directory; the console makes encrypted backups",
    "repair": "replaces the files of a stopped server",
    "restore": "fills an empty data directory, on which no server runs",
}
"""Why the console lacks a command."""


def test_each_command_has_a_counterpart_or_a_reason() -> None:
    named = {
        path: re.findall(r'"(\w+)"', inspect.getsource(command.callback))
        for path, command in commands(main.commands["admin"], ())
        if command.callback and not isinstance(command, click.Group)
    }
    others = {path for path, names in named.items() if ALLOWED_OPERATIONS.keys().isdisjoint(names)}
    assert others == {*TERMINAL}.union(*INSTEAD.values())
    assert INSTEAD.keys() <= ALLOWED_OPERATIONS.keys()
