"""The operator, on whose behalf every `hearth admin` command acts, and how commands print."""

import json
import os
import sys
from collections.abc import Callable, Iterable
from functools import cached_property, wraps
from inspect import signature
from pathlib import Path
from typing import Any, Concatenate, ParamSpec

import click

from hearth.commands.ownership import acting_for_owner
from hearth.commands.settings import failures, require_data, settings
from hearth.config import Config
from hearth.edge.text import indented
from hearth.net.ask import ask

P = ParamSpec("P")

_READS = frozenset(
    {
        "find_guild",
        "explain_permission",
        "check_storage",
        "read_messages",
        "read_operator_log",
        "export_user",
        "export_guild",
        "rebuild_search",
        "create_backup",
        "list_alerts",
        "list_imports",
        "show_import",
        "list_operators",
        "show_server_settings",
        "change_server_settings",
        "send_backup",
        "list_users",
        "list_bots",
        "show_account",
        "list_sessions",
        "list_guilds",
        "show_guild",
        "measure_guild",
        "show_stats",
        "list_members_as_operator",
        "list_invites_as_operator",
        "list_roles_as_operator",
        "list_bans_as_operator",
        "list_emojis_as_operator",
        "list_stickers_as_operator",
        "show_message",
    }
)
"""Operations that change nothing that open gateway sessions know about."""

_UNKNOWN = {
    10003: "There is no such channel; `hearth admin guild show GUILD` lists channels with IDs.",
    10004: "There is no such guild; `hearth admin guild list` lists all guilds.",
    10006: "There is no such invite; `hearth admin invite list GUILD` lists a guild's invites.",
    10007: "They are no member of that guild; `hearth admin guild join` adds them.",
    10008: "There is no such message in this channel.",
    10011: "There is no such role in this guild; `hearth admin role list GUILD` lists its roles.",
    10013: "There is no such user; `hearth admin user list` lists people, and `bot list` bots.",
    10014: "There is no such emoji in this guild; `hearth admin emoji list GUILD` lists them.",
    10026: "They are not banned from that guild.",
    10060: "There is no such sticker; `hearth admin sticker list GUILD` lists a guild's stickers.",
    40011: "They, or their bots, own guilds. Use `guild transfer` or `guild delete` first.",
    50002: "This command does not work for this kind of account: people and bots differ.",
    50028: "@everyone and a bot's own role cannot be given or taken away.",
}
"""Advice for operators, by error code. The API's own texts are written for programs."""


class Operator:
    """Calls operations: of the running server, or on the data itself if no server runs."""

    def __init__(self, file: Path | None, data: str | None, as_json: bool) -> None:
        self.file = file
        """The file that the settings came from."""
        self.data = data
        """The data directory that the command line names."""
        self.as_json = as_json

    @cached_property
    def config(self) -> Config:
        """The settings. They are read when a command first needs them."""
        return settings(self.file, self.data)

    def call(
        self, operation: str, body: dict[str, Any] | None = None, **params: int
    ) -> dict[str, Any]:
        """Return the value of an operation. An error is printed and ends the command with 1."""
        asked = {"operation": operation, "params": params, "body": body}
        try:
            reply = ask(self.config.server.data / "admin.sock", asked)
        except OSError:
            reply = self._call_here(asked)
        if "error" in reply:
            raise click.ClickException(indented(_sentence(reply["error"])))
        return reply["value"] or {}

    def _call_here(self, asked: dict[str, Any]) -> dict[str, Any]:
        """Open the data in this process. Its modules load only here, because they take a second."""
        if self.config.cluster.address is not None:
            raise click.ClickException(
                "No node of the cluster runs on this machine yet. Start Hearth, and wait for it."
            )
        from hearth.net.admin import answer
        from hearth.net.gateway import saved
        from hearth.server.run import run
        from hearth.server.stores import opened
        from hearth.store.lock import AlreadyRunning

        data = self.config.server.data
        replies: list[bytes] = []

        async def work() -> None:
            async with opened(self.config) as world:
                if asked["operation"] not in _READS:
                    # Saved sessions would resume without the events of this change.
                    for path in saved.paths(data):
                        path.unlink()
                replies.append(await answer(world, json.dumps(asked).encode(), os.getuid()))

        with failures(self.config), acting_for_owner(data):
            try:
                run(work)
            except AlreadyRunning:
                raise click.ClickException(
                    "The server is starting or stopping. Try again in a few seconds."
                ) from None
        return json.loads(replies[0])

    def guild(self, name: str) -> int:
        """Return the ID of a guild, given its name or ID."""
        return int(self.call("find_guild", {"guild": name})["id"])

    def guilds(self) -> list[str]:
        """Return the IDs of all guilds."""
        found: list[str] = []
        while page := self.call("list_guilds", {"after": int(found[-1]) if found else 0})["guilds"]:
            found += [each["id"] for each in page]
        return found

    def show(self, value: dict[str, Any], *records: str) -> None:
        """Print `value` as JSON, or `records` as text.

        Each record begins a line. Its further lines are indented, and control characters are
        shown as escapes, so that no name and no message can look like another record.
        """
        if self.as_json:
            click.echo(json.dumps(value))
            return
        for each in records:
            click.echo(indented(each))

    def lines(self, value: dict[str, Any], records: Iterable[str]) -> None:
        """Print like `show`, but say so if there are no records."""
        self.show(value, *(list(records) or ["There are none."]))


def _sentence(error: dict[str, Any]) -> str:
    """Return an error of the API, including errors in single fields, as one line."""
    code = error.get("code", 0)
    if code in _UNKNOWN:
        return _UNKNOWN[code]
    said: list[str] = []

    def walk(node: Any, path: str) -> None:
        for key, value in node.items():
            if key == "_errors":
                said.extend(f"{path or 'body'}: {leaf['message']}" for leaf in value)
            elif isinstance(value, dict):
                walk(value, f"{path}.{key}".lstrip("."))

    walk(error.get("errors") or {}, "")
    return "; ".join(said) or str(error.get("message", "The call failed"))


def by_operator(work: Callable[Concatenate[Operator, P], None]) -> Callable[P, None]:
    """Return a command that gets the operator first, and takes the options of its group too.

    It refuses to run if there is no data, so that a mistyped directory cannot pass for an empty
    server.
    """
    return _command(work, needs_data=True)


def by_first_operator(work: Callable[Concatenate[Operator, P], None]) -> Callable[P, None]:
    """Return a command like `by_operator` that may create the data directory.

    This is for commands that people run before they first start a server.
    """
    return _command(work, needs_data=False)


def _command(
    work: Callable[Concatenate[Operator, P], None], *, needs_data: bool
) -> Callable[P, None]:
    @click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
    @click.option("--config", "own_config", type=click.Path(path_type=Path), hidden=True)
    @click.pass_context
    @wraps(work)
    def command(
        context: click.Context,
        /,
        *words: Any,
        as_json: bool,
        own_config: Path | None,
        own_data: str | None = None,
        **more: Any,
    ) -> None:
        operator = context.find_object(Operator)
        assert operator is not None
        operator.as_json |= as_json
        operator.file = own_config or operator.file
        operator.data = own_data or operator.data
        if needs_data:
            require_data(operator.config)
        work(operator, *words, **more)

    if "data" in signature(work).parameters:  # `restore` has an option of its own with this name.
        return command
    return click.option("--data", "own_data", hidden=True)(command)


def paged(work: Callable[P, None]) -> Callable[P, None]:
    """Give a command that lists by ID the options `--after` and `--limit`."""
    after = click.option("--after", type=int, default=0, help="Only IDs above this one.")
    limit = click.option("--limit", type=int, default=100, help="Maximum number, up to 1000.")
    return after(limit(work))


def irrevocable(work: Callable[P, None]) -> Callable[P, None]:
    """Give a command the option `--yes`, for `be_sure`."""
    return click.option("--yes", is_flag=True, help="Do not ask for confirmation.")(work)


def be_sure(question: str, yes: bool) -> None:
    """Ask for confirmation at a terminal, and end the command on "no". Scripts are not asked."""
    if not yes and sys.stdin.isatty():
        click.confirm(indented(question), abort=True, err=True)


def size(count: int) -> str:
    """Return a number of bytes in a readable unit."""
    for step, unit in ((1e12, "TB"), (1e9, "GB"), (1e6, "MB"), (1e3, "kB")):
        if count >= step:
            return (
                f"{count / step:.1f} {unit}" if count < 10 * step else f"{count / step:.0f} {unit}"
            )
    return some(count, "byte")


def some(count: int, noun: str) -> str:
    """Return a number with its noun, such as "2 files"."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def made(picture: dict[str, Any]) -> str:
    """Return an emoji or sticker as one line, with its creator."""
    by = picture.get("user")
    return f"{picture['id']} {picture['name']}" + (f" by {by['username']}" if by else "")
