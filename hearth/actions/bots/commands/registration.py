"""Registers global and guild application commands."""

import asyncio
from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import islice

from msgspec.structs import replace

from hearth.actions.bots.scopes import ApplicationScope
from hearth.core.bots.commands.events import CommandIndexUpdate
from hearth.core.bots.commands.forms import (
    MAX_COMMANDS_BY_TYPE,
    BulkCommandForm,
    CommandCreate,
    CommandList,
    CommandPatch,
    CommandsQuery,
    Path,
    apply_command_patch,
    command_problems,
)
from hearth.core.bots.commands.models import (
    ApplicationCommand,
    CommandObject,
    command_object,
    localize,
)
from hearth.core.bots.commands.permissions import is_installed
from hearth.core.errors import (
    MAX_COMMANDS,
    MAX_DAILY_COMMANDS,
    MISSING_ACCESS,
    UNKNOWN_APPLICATION,
    UNKNOWN_APPLICATION_COMMAND,
    ApiError,
    invalid_form,
)
from hearth.core.operations import Principal, operation
from hearth.core.ports.errors import ConflictError
from hearth.core.rate_limits import Rate
from hearth.core.serialization import MAX_PROBLEMS
from hearth.core.validation import FormProblem
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, Params

CREATE_RATE = Rate(200, per=86_400)
"""Daily limit on new commands per application, counted separately for each guild and globally."""

BULK_RATE = Rate(10, per=10)
MAX_BULK_BYTES = 8 << 20
"""Maximum body size of a bulk overwrite, including localizations."""

OAUTH_SCOPE = "applications.commands.update"
GLOBAL_PATH = "/applications/{application_id}/commands"
GUILD_PATH = "/applications/{application_id}/guilds/{guild_id}/commands"
COMMAND_SUFFIX = "/{command_id}"


class GuildApplicationScope(ApplicationScope):
    """Admits the bot and the owner of an application that is installed in `guild_id`."""

    has_snapshot = True

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        await super().locate(runtime, caller, params)
        return int(params["guild_id"])

    def authorize(self) -> None:
        super().authorize()
        snapshot = self.aggregate.snapshot
        if not (snapshot and snapshot.guild and is_installed(snapshot, self.application)):
            raise ApiError(MISSING_ACCESS)


# Global commands


@operation("GET", GLOBAL_PATH, oauth=OAUTH_SCOPE)
async def list_application_commands(
    scope: ApplicationScope, application_id: int, query: CommandsQuery
) -> list[CommandObject]:
    """Return an application's global commands."""
    return await _list(scope, query)


@operation("GET", GLOBAL_PATH + COMMAND_SUFFIX, oauth=OAUTH_SCOPE)
async def get_application_command(
    scope: ApplicationScope, application_id: int, command_id: int
) -> CommandObject:
    """Return a global command."""
    return command_object(await _get_command(scope, command_id))


@operation("POST", GLOBAL_PATH, oauth=OAUTH_SCOPE, lock="call", creates=True)
async def create_application_command(
    scope: ApplicationScope, application_id: int, body: CommandCreate
) -> CommandObject:
    """Create a global command, or replace the one with this name and type."""
    return await _upsert(scope, body)


@operation(
    "PUT", GLOBAL_PATH, oauth=OAUTH_SCOPE, lock="call", rate=BULK_RATE, body_bytes=MAX_BULK_BYTES
)
async def bulk_set_application_commands(
    scope: ApplicationScope, application_id: int, body: CommandList | None
) -> list[CommandObject]:
    """Replace all global commands. Existing commands keep their IDs and permissions."""
    return await _overwrite(scope, body or ())


@operation("PATCH", GLOBAL_PATH + COMMAND_SUFFIX, oauth=OAUTH_SCOPE, lock="call")
async def update_application_command(
    scope: ApplicationScope, application_id: int, command_id: int, body: CommandPatch
) -> CommandObject:
    """Update a global command."""
    return await _update(scope, command_id, body)


@operation("DELETE", GLOBAL_PATH + COMMAND_SUFFIX, oauth=OAUTH_SCOPE, lock="call")
async def delete_application_command(
    scope: ApplicationScope, application_id: int, command_id: int
) -> None:
    """Delete a global command, and its permissions in all guilds."""
    await _commit(scope, [], [await _get_command(scope, command_id)])


# Guild commands


@operation("GET", GUILD_PATH, oauth=OAUTH_SCOPE)
async def list_guild_application_commands(
    scope: GuildApplicationScope, application_id: int, query: CommandsQuery
) -> list[CommandObject]:
    """Return an application's commands in a guild, without its global ones."""
    return await _list(scope, query)


@operation("GET", GUILD_PATH + COMMAND_SUFFIX, oauth=OAUTH_SCOPE)
async def get_guild_application_command(
    scope: GuildApplicationScope, application_id: int, command_id: int
) -> CommandObject:
    """Return a guild command."""
    return command_object(await _get_command(scope, command_id))


@operation("POST", GUILD_PATH, oauth=OAUTH_SCOPE, lock="call", creates=True)
async def create_guild_application_command(
    scope: GuildApplicationScope, application_id: int, body: CommandCreate
) -> CommandObject:
    """Create a command in a guild, or replace the one with this name and type."""
    return await _upsert(scope, body)


@operation(
    "PUT", GUILD_PATH, oauth=OAUTH_SCOPE, lock="call", rate=BULK_RATE, body_bytes=MAX_BULK_BYTES
)
async def bulk_set_guild_application_commands(
    scope: GuildApplicationScope, application_id: int, body: CommandList | None
) -> list[CommandObject]:
    """Replace all guild commands. Existing commands keep their IDs and permissions."""
    return await _overwrite(scope, body or ())


@operation("PATCH", GUILD_PATH + COMMAND_SUFFIX, oauth=OAUTH_SCOPE, lock="call")
async def update_guild_application_command(
    scope: GuildApplicationScope, application_id: int, command_id: int, body: CommandPatch
) -> CommandObject:
    """Update a guild command."""
    return await _update(scope, command_id, body)


@operation("DELETE", GUILD_PATH + COMMAND_SUFFIX, oauth=OAUTH_SCOPE, lock="call")
async def delete_guild_application_command(
    scope: GuildApplicationScope, application_id: int, command_id: int
) -> None:
    """Delete a guild command and its permissions."""
    await _commit(scope, [], [await _get_command(scope, command_id)])


@operation()
async def announce_commands(scope: GuildScope) -> None:
    """Notify a guild's members that one of its bots changed its global commands."""
    scope.publish([CommandIndexUpdate()])


# Shared helpers


def _guild_id(scope: ApplicationScope) -> int | None:
    return scope.aggregate.id if scope.has_snapshot else None


async def _load_commands(scope: ApplicationScope) -> list[ApplicationCommand]:
    return await scope.runtime.metadata.list_commands(scope.application.id, _guild_id(scope))


async def _get_command(scope: ApplicationScope, command_id: int) -> ApplicationCommand:
    command = await scope.runtime.metadata.get_command(command_id)
    expected = scope.application.id, _guild_id(scope)
    if command is None or (command.application_id, command.guild_id) != expected:
        raise ApiError(UNKNOWN_APPLICATION_COMMAND)
    return command


async def _list(scope: ApplicationScope, query: CommandsQuery) -> list[CommandObject]:
    result = [command_object(command) for command in await _load_commands(scope)]
    return result if query.with_localizations else [localize(command) for command in result]


async def _upsert(scope: ApplicationScope, body: CommandCreate) -> CommandObject:
    stored = await _load_commands(scope)
    before = next((other for other in stored if (other.type, other.name) == body.key), None)
    command = _build_command(scope, body, before)
    _raise_problems(command_problems(command))
    if before is None:
        _check_limits(scope, [*stored, command], new=1)
    await _commit(scope, [] if command == before else [command], [])
    return command_object(command, new=before is None)


async def _overwrite(
    scope: ApplicationScope, forms: Sequence[BulkCommandForm]
) -> list[CommandObject]:
    _raise_problems(
        ((index, *path), code, text)
        for index, form in enumerate(forms)
        for path, code, text in form.problems()
    )
    stored = await _load_commands(scope)
    by_key = {(other.type, other.name): other for other in stored}
    matches = [by_key.pop(form.key, None) for form in forms]
    removed = {other.id: other for other in by_key.values()}
    for index, form in enumerate(forms):
        if matches[index] is None and form.id in removed and removed[form.id].type == form.key[0]:
            matches[index] = removed.pop(form.id)
    commands: list[ApplicationCommand] = []
    problems = list(_find_duplicate_names(forms))
    for index, (form, before) in enumerate(zip(forms, matches, strict=True)):
        commands.append(_build_command(scope, form, before))
        problems += islice(command_problems(commands[-1], (index,)), MAX_PROBLEMS)
        if len(problems) >= MAX_PROBLEMS:
            break
        # A fully localized command takes milliseconds to validate, so yield to the event loop.
        await asyncio.sleep(0)
    _raise_problems(problems)
    _check_limits(scope, commands, new=matches.count(None))
    changed = [other for other, before in zip(commands, matches, strict=True) if other != before]
    await _commit(scope, changed, [*removed.values()])
    return [command_object(command) for command in commands]


async def _update(scope: ApplicationScope, command_id: int, body: CommandPatch) -> CommandObject:
    before = await _get_command(scope, command_id)
    command = _bump_version(scope, apply_command_patch(before, body), before)
    _raise_problems(command_problems(command))
    if command.name != before.name:
        for other in await _load_commands(scope):
            if (other.type, other.name) == (command.type, command.name):
                raise invalid_form(_duplicate_name_problem(()))
    await _commit(scope, [] if command == before else [command], [])
    return command_object(command)


def _build_command(
    scope: ApplicationScope, form: CommandCreate, before: ApplicationCommand | None
) -> ApplicationCommand:
    """Build a command from a complete form, reusing the ID of the command it replaces."""
    id = scope.runtime.make_id() if before is None else before.id
    empty = ApplicationCommand(
        id=id,
        application_id=scope.application.id,
        guild_id=_guild_id(scope),
        version=id if before is None else before.version,
        type=form.key[0],
        name=form.name,
    )
    command = apply_command_patch(empty, form)
    return command if before is None else _bump_version(scope, command, before)


def _bump_version(
    scope: ApplicationScope, command: ApplicationCommand, before: ApplicationCommand
) -> ApplicationCommand:
    return before if command == before else replace(command, version=scope.runtime.make_id())


def _find_duplicate_names(forms: Sequence[BulkCommandForm]) -> Iterable[FormProblem]:
    seen: set[tuple[int, str]] = set()
    for index, form in enumerate(forms):
        if form.key in seen:
            yield _duplicate_name_problem((index,))
        seen.add(form.key)


def _duplicate_name_problem(path: Path) -> FormProblem:
    text = "Application command names must be unique"
    return (*path, "name"), "APPLICATION_COMMANDS_DUPLICATE_NAME", text


def _raise_problems(problems: Iterable[FormProblem]) -> None:
    if first_problems := list(islice(problems, MAX_PROBLEMS)):
        raise invalid_form(*first_problems)


def _check_limits(
    scope: ApplicationScope, commands: Sequence[ApplicationCommand], *, new: int
) -> None:
    """Raise 30032 if there are too many commands, or 30034 if too many were created today."""
    for kind, count in Counter(command.type for command in commands).items():
        if count > MAX_COMMANDS_BY_TYPE[kind]:
            raise ApiError(MAX_COMMANDS)
    if new:
        runtime = scope.runtime
        key = "new commands", scope.aggregate.id, scope.application.bot_id
        limit = max(CREATE_RATE.limit, int(CREATE_RATE.limit * runtime.settings.scale))
        wait_s = runtime.counters.calls.use(key, new, limit, runtime.clock.now(), CREATE_RATE.per)
        if wait_s:
            raise ApiError(MAX_DAILY_COMMANDS, {"retry_after": round(wait_s, 3)})


async def _commit(
    scope: ApplicationScope,
    save: Sequence[ApplicationCommand],
    delete: Sequence[ApplicationCommand],
) -> None:
    """Save changes and notify the affected guilds. A bot's startup sync usually changes nothing."""
    if not save and not delete:
        return
    runtime, application = scope.runtime, scope.application
    events = [CommandIndexUpdate()] if scope.has_snapshot else []
    guild_ids = [] if events else await runtime.metadata.list_installed_guild_ids(application)
    steps = [Step("announce_commands", {"guild_id": guild_id}) for guild_id in guild_ids]
    try:
        await runtime.commit(
            scope.aggregate, delete=delete, events=events, store_only=save, then=steps
        )
    except ConflictError:  # Applications are deleted under the owner's aggregate lock.
        raise ApiError(UNKNOWN_APPLICATION) from None
