"""The cases of the CLI: each command in a process of its own, beside the running server."""

import asyncio
import os
import subprocess
import tempfile
from collections.abc import Iterator
from functools import partial

from perf.support.harness import BenchmarkError, module_command
from perf.support.wide.fixture import Call, Case, Fixture

COMMANDS = {
    "admin alert list": "",
    "admin appeal accept": "{appeal}",
    "admin appeal deny": "{appeal}",
    "admin appeal list": "",
    "admin author assign": "{guild} {author} {member}",
    "admin author decline": "{guild} {author} {claimant}",
    "admin author erase": "{guild} {author}",
    "admin author link": "{guild} {author}",
    "admin author list": "{imported_guild}",
    "admin author map": "{imported_guild}",
    "admin author object": "{author}",
    "admin backup": "backup",
    "admin ban add": "{guild} {regular} --delete-message-seconds 604800",
    "admin ban list": "{guild}",
    "admin ban remove": "{guild} {banned}",
    "admin bot create": "helper --owner {owner} --guild {guild}",
    "admin bot list": "",
    "admin bot token": "{bot}",
    "admin cert": "--name localhost",
    "admin check": "",
    "admin claim": "",
    "admin compact": "",
    "admin confirm-clock": "",
    "admin confirm-data": "",
    "admin confirm-removals": "{guild}",
    "admin emoji delete": "{guild} {emoji}",
    "admin emoji list": "{guild}",
    "admin guild create": "Town --owner {owner}",
    "admin guild delete": "{guild}",
    "admin guild deleted": "",
    "admin guild erase": "{deleted_guild}",
    "admin guild erase-deleted": "{guild}",
    "admin guild export": "{guild} guild.zip",
    "admin guild join": "{guild} {outsider}",
    "admin guild list": "",
    "admin guild members": "{guild}",
    "admin guild restore": "{deleted_guild}",
    "admin guild show": "{guild}",
    "admin guild transfer": "{guild} {user}",
    "admin guild usage": "",
    "admin import list": "",
    "admin invite create": "{channel}",
    "admin invite delete": "{invite.code}",
    "admin invite list": "{guild}",
    "admin log": "",
    "admin message delete": "{channel} {popular_message}",
    "admin message show": "{channel} {old_message}",
    "admin messages": "{channel}",
    "admin metrics-token": "",
    "admin operator add": "{user}",
    "admin operator list": "",
    "admin operator remove": "{user}",
    "admin restriction list": "",
    "admin role grant": "{guild} {member} {role}",
    "admin role list": "{guild}",
    "admin role revoke": "{guild} {user} {top_role}",
    "admin search rebuild": "",
    "admin settings list": "",
    "admin settings reset": "--all",
    "admin stats": "",
    "admin sticker delete": "{guild} {sticker}",
    "admin sticker list": "{guild}",
    "admin user create": "newcomer --link",
    "admin user delete": "{regular} --purge",
    "admin user disable": "{busy}",
    "admin user enable": "{busy}",
    "admin user export": "{regular} user.zip",
    "admin user history": "{busy}",
    "admin user list": "",
    "admin user logout": "{busy}",
    "admin user reset": "{busy}",
    "admin user review": "{busy}",
    "admin user secure": "{busy}",
    "admin user sessions": "{busy}",
    "admin user show": "{busy}",
    "admin user token": "{busy}",
    "admin why": "{member} {channel} SEND_MESSAGES",
    "backups external": "",
    "backups key": "backup.key",
    "backups list": "",
    "backups run": "",
    "health": "",
    "proxy": "chat.example.org --for nginx",
    "upgrade-notes": "",
}
"""The arguments of each command. Files are created in an empty directory."""

PREPARATIONS = {"backups list": "backups run"}
"""A command that runs first, in the same directory."""

UNMEASURED = {
    "It needs a stopped server. `start`, `restore` and `repair` measure it.": """
        admin repair, admin restore, serve
    """,
    "It replaces the executable or the data.": "rollback, upgrade",
    "It needs the source of an import.": """
        admin import bot, admin import check, admin import discard, admin import finish,
        admin import pause, admin import report, admin import resume, admin import start,
        admin import status, admin import undo
    """,
    "It changes one row, in a situation that no case creates.": """
        admin alert clear, admin author release, admin author restore, admin restriction keep,
        admin restriction lift
    """,
    "It needs a backup destination.": "backups restore, backups test",
    "It needs a bot's program or files. `relay` measures the relay.": """
        bot health, bot map-ids, bot relay, bot run, bot token
    """,
    "It needs a cluster, a bucket or a database server.": """
        cluster, files copy, messages copy, move
    """,
    "It probes the network and other services, and mostly waits for them.": """
        doctor, doctor cluster, doctor counters, doctor database, doctor files, doctor mail,
        doctor messages, doctor network, doctor push, doctor sso, doctor voice
    """,
}
"""Commands without a case."""


def list_cli_cases() -> Iterator[Case]:
    for command, arguments in COMMANDS.items():
        yield Case(command, partial(_prepare, f"{command} {arguments}", PREPARATIONS.get(command)))


async def _prepare(line: str, preparation: str | None, fixture: Fixture) -> Call:
    folder = tempfile.mkdtemp(dir=fixture.copy.data.parent)
    inherited = {name: value for name, value in os.environ.items() if "HEARTH_" not in name}
    settings = {
        "HEARTH_SERVER_DATA": str(fixture.copy.data),
        "HEARTH_HTTP_LISTEN": fixture.copy.url.removeprefix("http://"),
    }

    async def run(filled: str) -> None:
        process = await asyncio.create_subprocess_exec(
            *module_command("hearth", *filled.split()),
            cwd=folder,
            env=inherited | settings,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
        )
        _, errors = await process.communicate()
        if process.returncode:
            raise BenchmarkError(f"exit code {process.returncode}: {errors[-400:].decode()}")

    if preparation is not None:
        await fixture.clients.run(run(await fixture.filler.fill(preparation)))
    return partial(run, await fixture.filler.fill(line))
