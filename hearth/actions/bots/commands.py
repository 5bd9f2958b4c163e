"""Registers the commands of applications, globally and in guilds."""

import asyncio
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import islice

from msgspec.structs import replace

from hearth.actions.bots.scopes import OfApplication
from hearth.core.command_access import is_installed
from hearth.core.errors import (
    MAX_COMMANDS,
    MAX_DAILY_COMMANDS,
    MISSING_ACCESS,
    UNKNOWN_APPLICATION,
    UNKNOWN_APPLICATION_COMMAND,
    Refused,
    invalid_form,
)
from hearth.core.events.commands import CommandIndexUpdate
from hearth.core.limits import Rate
from hearth.core.models.command_forms import (
    MOST_COMMANDS,
    CommandCreate,
    CommandList,
    CommandOfList,
    CommandPatch,
    CommandsQuery,
    Path,
    command_problems,
    patched,
)
from hearth.core.models.commands import Command, CommandObject, command_object, translated
from hearth.core.operations import OPERATIONS, SYSTEM, Principal, operation
from hearth.core.ports.failures import Conflict
from hearth.core.wire import MOST_PROBLEMS, Problem
from hearth.world.gate import call
from hearth.world.scopes import InGuild, Params
from hearth.world.world import World

NEW_COMMANDS = Rate(200, per=86_400)
"""Maximum new commands of an application a day: globally, and again in each guild."""

BULK = Rate(10, per=10)
BULK_BYTES = 8 << 20
"""Maximum size of a request with all commands and their translations, in bytes."""

SCOPE = "applications.commands.update"
GLOBAL = "/applications/{application_id}/commands"
IN_GUILD = "/applications/{application_id}/guilds/{guild_id}/commands"
ONE = "/{command_id}"


class OfApplicationInGuild(OfApplication):
    """For the bot and the owner of an application that was added to the guild `guild_id`."""

    holds_guild = True

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        await super().place(world, who, params)
        return int(params["guild_id"])

    def admit(self) -> None:
        super().admit()
        snapshot = self.home.snapshot
        if not (snapshot and snapshot.guild and is_installed(snapshot, self.application)):
            raise Refused(MISSING_ACCESS)


# Global commands


@operation("GET", GLOBAL, oauth=SCOPE)
async def list_application_commands(
    here: OfApplication, application_id: int, query: CommandsQuery
) -> list[CommandObject]:
    """Return an application's global commands."""
    return await _list(here, query)


@operation("GET", GLOBAL + ONE, oauth=SCOPE)
async def get_application_command(
    here: OfApplication, application_id: int, command_id: int
) -> CommandObject:
    """Return a global command."""
    return command_object(await _one(here, command_id))


@operation("POST", GLOBAL, oauth=SCOPE, commits=True, creates=True)
async def create_application_command(
    here: OfApplication, application_id: int, body: CommandCreate
) -> CommandObject:
    """Create a global command, or replace the one with this name and type."""
    return await _upsert(here, body)


@operation("PUT", GLOBAL, oauth=SCOPE, commits=True, rate=BULK, body_bytes=BULK_BYTES)
async def bulk_set_application_commands(
    here: OfApplication, application_id: int, body: CommandList | None
) -> list[CommandObject]:
    """Replace all global commands. Commands that stay keep their IDs and permissions."""
    return await _overwrite(here, body or ())


@operation("PATCH", GLOBAL + ONE, oauth=SCOPE, commits=True)
async def update_application_command(
    here: OfApplication, application_id: int, command_id: int, body: CommandPatch
) -> CommandObject:
    """Change a global command."""
    return await _update(here, command_id, body)


@operation("DELETE", GLOBAL + ONE, oauth=SCOPE, commits=True)
async def delete_application_command(
    here: OfApplication, application_id: int, command_id: int
) -> None:
    """Delete a global command, and its permissions in all guilds."""
    await _commit(here, [], [await _one(here, command_id)])


# Commands of one guild


@operation("GET", IN_GUILD, oauth=SCOPE)
async def list_guild_application_commands(
    here: OfApplicationInGuild, application_id: int, query: CommandsQuery
) -> list[CommandObject]:
    """Return an application's commands in a guild, without its global ones."""
    return await _list(here, query)


@operation("GET", IN_GUILD + ONE, oauth=SCOPE)
async def get_guild_application_command(
    here: OfApplicationInGuild, application_id: int, command_id: int
) -> CommandObject:
    """Return a command of a guild."""
    return command_object(await _one(here, command_id))


@operation("POST", IN_GUILD, oauth=SCOPE, commits=True, creates=True)
async def create_guild_application_command(
    here: OfApplicationInGuild, application_id: int, body: CommandCreate
) -> CommandObject:
    """Create a command in a guild, or replace the one with this name and type."""
    return await _upsert(here, body)


@operation("PUT", IN_GUILD, oauth=SCOPE, commits=True, rate=BULK, body_bytes=BULK_BYTES)
async def bulk_set_guild_application_commands(
    here: OfApplicationInGuild, application_id: int, body: CommandList | None
) -> list[CommandObject]:
    """Replace all commands in a guild. Commands that stay keep their IDs and permissions."""
    return await _overwrite(here, body or ())


@operation("PATCH", IN_GUILD + ONE, oauth=SCOPE, commits=True)
async def update_guild_application_command(
    here: OfApplicationInGuild, application_id: int, command_id: int, body: CommandPatch
) -> CommandObject:
    """Change a command of a guild."""
    return await _update(here, command_id, body)


@operation("DELETE", IN_GUILD + ONE, oauth=SCOPE, commits=True)
async def delete_guild_application_command(
    here: OfApplicationInGuild, application_id: int, command_id: int
) -> None:
    """Delete a command of a guild, and its permissions."""
    await _commit(here, [], [await _one(here, command_id)])


@operation(name="announce_commands")
async def announce_commands(here: InGuild) -> None:
    """Tell the people in a guild that the global commands of one of its bots changed."""
    here.tell([CommandIndexUpdate()])


# Steps of both


def _guild_id(here: OfApplication) -> int | None:
    return here.home.key if here.holds_guild else None


async def _stored(here: OfApplication) -> list[Command]:
    return await here.world.directory.commands(here.application.id, _guild_id(here))


async def _one(here: OfApplication, command_id: int) -> Command:
    command = await here.world.directory.command(command_id)
    place = here.application.id, _guild_id(here)
    if command is None or (command.application_id, command.guild_id) != place:
        raise Refused(UNKNOWN_APPLICATION_COMMAND)
    return command


async def _list(here: OfApplication, query: CommandsQuery) -> list[CommandObject]:
    shown = [command_object(each) for each in await _stored(here)]
    return shown if query.with_localizations else [translated(each) for each in shown]


async def _upsert(here: OfApplication, body: CommandCreate) -> CommandObject:
    stored = await _stored(here)
    before = next((each for each in stored if (each.type, each.name) == body.key), None)
    command = _built(here, body, before)
    _refuse(command_problems(command))
    if before is None:
        _check_room(here, [*stored, command], new=1)
    await _commit(here, [] if command == before else [command], [])
    return command_object(command, new=before is None)


async def _overwrite(here: OfApplication, forms: Sequence[CommandOfList]) -> list[CommandObject]:
    _refuse(
        ((at, *path), code, text)
        for at, form in enumerate(forms)
        for path, code, text in form.problems()
    )
    stored = await _stored(here)
    by_key = {(each.type, each.name): each for each in stored}
    matches = [by_key.pop(form.key, None) for form in forms]
    gone = {each.id: each for each in by_key.values()}
    for at, form in enumerate(forms):
        if matches[at] is None and form.id in gone and gone[form.id].type == form.key[0]:
            matches[at] = gone.pop(form.id)
    commands: list[Command] = []
    problems = list(_repeated_names(forms))
    for at, (form, before) in enumerate(zip(forms, matches, strict=True)):
        commands.append(_built(here, form, before))
        problems += islice(command_problems(commands[-1], (at,)), MOST_PROBLEMS)
        if len(problems) >= MOST_PROBLEMS:
            break
        # Commands in all languages take milliseconds each, so other requests get a turn.
        await asyncio.sleep(0)
    _refuse(problems)
    _check_room(here, commands, new=matches.count(None))
    changed = [each for each, before in zip(commands, matches, strict=True) if each != before]
    await _commit(here, changed, [*gone.values()])
    return [command_object(each) for each in commands]


async def _update(here: OfApplication, command_id: int, body: CommandPatch) -> CommandObject:
    before = await _one(here, command_id)
    command = _versioned(here, patched(before, body), before)
    _refuse(command_problems(command))
    if command.name != before.name:
        for each in await _stored(here):
            if (each.type, each.name) == (command.type, command.name):
                raise invalid_form(_repeated(()))
    await _commit(here, [] if command == before else [command], [])
    return command_object(command)


def _built(here: OfApplication, form: CommandCreate, before: Command | None) -> Command:
    """Return the command that a form describes whole. It keeps the ID of the one it replaces."""
    id = here.world.make_id() if before is None else before.id
    empty = Command(
        id=id,
        application_id=here.application.id,
        guild_id=_guild_id(here),
        version=id if before is None else before.version,
        type=form.key[0],
        name=form.name,
    )
    command = patched(empty, form)
    return command if before is None else _versioned(here, command, before)


def _versioned(here: OfApplication, command: Command, before: Command) -> Command:
    return before if command == before else replace(command, version=here.world.make_id())


def _repeated_names(forms: Sequence[CommandOfList]) -> Iterable[Problem]:
    seen: set[tuple[int, str]] = set()
    for at, form in enumerate(forms):
        if form.key in seen:
            yield _repeated((at,))
        seen.add(form.key)


def _repeated(path: Path) -> Problem:
    text = "Application command names must be unique"
    return (*path, "name"), "APPLICATION_COMMANDS_DUPLICATE_NAME", text


def _refuse(problems: Iterable[Problem]) -> None:
    if found := list(islice(problems, MOST_PROBLEMS)):
        raise invalid_form(*found)


def _check_room(here: OfApplication, commands: Sequence[Command], *, new: int) -> None:
    """Raise 30032 if these commands are too many, and 30034 if too many are new today."""
    for kind, count in Counter(each.type for each in commands).items():
        if count > MOST_COMMANDS[kind]:
            raise Refused(MAX_COMMANDS)
    if new:
        world = here.world
        key = "new commands", here.home.key, here.application.bot_id
        most = max(NEW_COMMANDS.limit, int(NEW_COMMANDS.limit * world.settings.scale))
        wait_s = world.counters.calls.use(key, new, most, world.clock.now(), NEW_COMMANDS.per)
        if wait_s:
            raise Refused(MAX_DAILY_COMMANDS, {"retry_after": round(wait_s, 3)})


async def _commit(here: OfApplication, save: Sequence[Command], delete: Sequence[Command]) -> None:
    """Store a change and tell the guilds that it concerns. Most starts of a bot change nothing."""
    if not save and not delete:
        return
    world, application = here.world, here.application
    try:
        tell = [CommandIndexUpdate()] if here.holds_guild else []
        await world.commit(here.home, [], delete, tell, beside=save)
    except Conflict:  # An application is deleted under the lock of its owner's home.
        raise Refused(UNKNOWN_APPLICATION) from None
    if here.holds_guild:
        return
    for guild_id in await world.directory.guilds_with_commands_of(application):
        with suppress(Refused):  # The guild was deleted meanwhile.
            await call(world, OPERATIONS["announce_commands"], SYSTEM, {"guild_id": guild_id})
