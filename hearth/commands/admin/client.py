"""The client through which `hearth admin` commands call operations, and shared options."""

import json
import os
import sys
from collections.abc import Callable, Iterable
from functools import cached_property, wraps
from inspect import signature
from pathlib import Path
from typing import Any, Concatenate, ParamSpec

import click

from hearth.commands.config import load_config, report_errors, require_data
from hearth.commands.file_ownership import preserve_ownership
from hearth.config import Config
from hearth.core.text.decoding import decode_text, detect_encoding
from hearth.net.admin_client import NOT_READY, send_admin_request
from hearth.util.text import escape_and_indent

P = ParamSpec("P")

_SESSION_SAFE_OPERATIONS = frozenset(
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
"""Operations that do not invalidate saved gateway sessions."""

_ERROR_HINTS = {
    10003: "There is no such channel; `hearth admin guild show GUILD` lists channels with IDs.",
    10004: "There is no such guild; `hearth admin guild list` lists all guilds.",
    10006: "There is no such invite; `hearth admin invite list GUILD` lists a guild's invites.",
    10007: "They are not a member of that guild; `hearth admin guild join` adds them.",
    10008: "There is no such message in this channel.",
    10011: "There is no such role in this guild; `hearth admin role list GUILD` lists its roles.",
    10013: "There is no such user; `hearth admin user list` and `bot list` show all accounts.",
    10014: "There is no such emoji in this guild; `hearth admin emoji list GUILD` lists them.",
    10026: "They are not banned from that guild.",
    10060: "There is no such sticker; `hearth admin sticker list GUILD` lists a guild's stickers.",
    40011: "They, or their bots, own guilds. Use `guild transfer` or `guild delete` first.",
    50002: "This command does not apply to this type of account (user or bot).",
    50028: "@everyone and a bot's own role cannot be assigned or removed.",
}
"""Advice for operators, by error code. The API's own texts are written for programs."""


class AdminClient:
    """Calls operations on the running server, or in this process if no server is running."""

    def __init__(self, config_file: Path | None, data: str | None, as_json: bool) -> None:
        self.config_file = config_file
        """The file that the settings came from."""
        self.data = data
        """The value of `--data`."""
        self.as_json = as_json

    @cached_property
    def config(self) -> Config:
        """The configuration, loaded on first use. A damaged setup file must not block a repair."""
        return load_config(self.config_file, self.data, skip_damaged=True)

    def call(
        self, operation: str, body: dict[str, Any] | None = None, **params: int
    ) -> dict[str, Any]:
        """Call an operation and return its result. On an error, print it and exit with 1."""
        request = {"operation": operation, "params": params, "body": body}
        try:
            response = send_admin_request(self.config.server.data / "admin.sock", request)
        except OSError:
            response = self._call_in_process(request)
        if "error" in response:
            raise click.ClickException(escape_and_indent(_format_error(response["error"])))
        return response["value"] or {}

    def _call_in_process(self, request: dict[str, Any]) -> dict[str, Any]:
        """Open the stores in this process. The imports are local because they take a second."""
        if self.config.cluster.address is not None:
            raise click.ClickException(
                "No cluster node is running on this machine yet. Start Hearth, and wait until it"
                " is ready."
            )
        from hearth.net.admin_server import handle_admin_request
        from hearth.server.bootstrap import open_runtime
        from hearth.server.run import run
        from hearth.store.lock import AlreadyRunningError
        from hearth.util.session_files import delete_session_files

        data = self.config.server.data
        responses: list[bytes] = []

        async def work() -> None:
            is_confirming = request["operation"] == "confirm_data"
            async with open_runtime(self.config, is_confirming=is_confirming) as runtime:
                if request["operation"] not in _SESSION_SAFE_OPERATIONS:
                    delete_session_files(data)
                responses.append(
                    await handle_admin_request(runtime, json.dumps(request).encode(), os.getuid())
                )

        with report_errors(self.config), preserve_ownership(data):
            try:
                run(work)
            except AlreadyRunningError:
                raise click.ClickException(NOT_READY) from None
        return json.loads(responses[0])

    def resolve_guild(self, name: str) -> int:
        """Return the ID of a guild, given its name or ID."""
        return int(self.call("find_guild", {"guild": name})["id"])

    def list_guild_ids(self) -> list[str]:
        """Return the IDs of all guilds."""
        guild_ids: list[str] = []
        while page := self.call("list_guilds", {"after": int(guild_ids[-1]) if guild_ids else 0})[
            "guilds"
        ]:
            guild_ids += [guild["id"] for guild in page]
        return guild_ids

    def show(self, value: dict[str, Any], *records: str) -> None:
        """Print `value` as JSON, or `records` as text.

        Each record starts on a new line. Continuation lines are indented and control characters are
        escaped, so that user content cannot pose as another record.
        """
        if self.as_json:
            click.echo(json.dumps(value))
            return
        for record in records:
            click.echo(escape_and_indent(record))

    def show_list(self, value: dict[str, Any], records: Iterable[str]) -> None:
        """Print like `show`, but say so if there are no records."""
        self.show(value, *(list(records) or ["There are none."]))


def _format_error(error: dict[str, Any]) -> str:
    """Format an API error, including its field errors, as one line."""
    code = error.get("code", 0)
    if code in _ERROR_HINTS:
        return _ERROR_HINTS[code]
    messages: list[str] = []

    def walk(node: Any, path: str) -> None:
        for key, value in node.items():
            if key == "_errors":
                messages.extend(f"{path or 'body'}: {leaf['message']}" for leaf in value)
            elif isinstance(value, dict):
                walk(value, f"{path}.{key}".lstrip("."))

    walk(error.get("errors") or {}, "")
    return "; ".join(messages) or str(error.get("message", "The request failed"))


def admin_command(work: Callable[Concatenate[AdminClient, P], None]) -> Callable[P, None]:
    """Pass the `AdminClient` to a command, and let it accept its group's options.

    The command fails if there is no data, so that a mistyped directory cannot pass for an empty
    server.
    """
    return _wrap_command(work, needs_data=True)


def setup_command(work: Callable[Concatenate[AdminClient, P], None]) -> Callable[P, None]:
    """Like `admin_command`, for commands that may run before the data directory exists."""
    return _wrap_command(work, needs_data=False)


def _wrap_command(
    work: Callable[Concatenate[AdminClient, P], None], *, needs_data: bool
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
        operator = context.find_object(AdminClient)
        assert operator is not None
        operator.as_json |= as_json
        operator.config_file = own_config or operator.config_file
        operator.data = own_data or operator.data
        if needs_data:
            require_data(operator.config)
        work(operator, *words, **more)

    if "data" in signature(work).parameters:  # `restore` has an option of its own with this name.
        return command
    return click.option("--data", "own_data", hidden=True)(command)


def pagination_options(work: Callable[P, None]) -> Callable[P, None]:
    """Add the `--after` and `--limit` options."""
    after = click.option("--after", type=int, default=0, help="Only IDs above this one.")
    limit = click.option(
        "--limit", type=int, default=100, help="Maximum number of results, up to 1000."
    )
    return after(limit(work))


def yes_option(work: Callable[P, None]) -> Callable[P, None]:
    """Add the `--yes` option, for use with `confirm`."""
    return click.option("--yes", is_flag=True, help="Do not ask for confirmation.")(work)


def confirm(question: str, yes: bool) -> None:
    """Ask for confirmation on a terminal, and abort on "no". Scripts are never prompted."""
    if not yes and sys.stdin.isatty():
        click.confirm(escape_and_indent(question), abort=True, err=True)


def read_stdin_line(subject: str) -> str:
    """Return the first line of standard input, which can be a file from Windows."""
    data = sys.stdin.buffer.readline()
    if not detect_encoding(data).startswith("utf-8"):
        # In UTF-16, the byte of a line break is also part of other characters.
        data += sys.stdin.buffer.read()
    line = decode_text(data).partition("\n")[0].rstrip("\r")
    if "\ufffd" in line or "\0" in line:
        raise click.ClickException(f"The {subject} on standard input is not UTF-8 text.")
    return line
