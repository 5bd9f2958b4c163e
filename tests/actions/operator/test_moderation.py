"""Moderation by the operator: same results as for members, operator log, and access."""

from typing import Any

import pytest

from hearth.actions.all import MODULES
from hearth.actions.messages.files.garbage_collection import BLOB_GRACE_S, collect_blobs
from hearth.core.errors import (
    FEATURE_DISABLED,
    MISSING_PERMISSIONS,
    NOT_IN_DM,
    UNAUTHORIZED,
    UNKNOWN_GUILD,
    UNKNOWN_MEMBER,
    UNKNOWN_MESSAGE,
    ApiError,
)
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.users.models import Application, Token, User
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.scopes import OperatorGuildScope, OperatorScope, SystemUserScope
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.operator import is_refused, operate

assert MODULES

BOT = 5000
FOR_OPERATORS = [
    operation
    for operation in OPERATIONS.values()
    if issubclass(operation.scope, OperatorScope | OperatorGuildScope)
]
MESSAGE = {"channel_id": TEXT, "message_id": 9}
SERVERS_OWN = [
    operation
    for operation in OPERATIONS.values()
    if operation.scope is SystemUserScope or operation.name == "delete_damaged_message"
]


async def noted(app: AppHarness) -> list[tuple[str, int, int]]:
    """Return the operator log, newest entry first."""
    found = await app.leader.metadata.operator_log(100)
    return [(item.action, item.target_id, item.uid) for item in found]


def roles_of(app: AppHarness, user_id: int) -> tuple[int, ...]:
    snapshot = app.leader.aggregates[GUILD].snapshot
    assert snapshot is not None
    return snapshot.members[user_id].roles


@pytest.mark.parametrize("kind", ["user", "bot", "anonymous"])
async def test_only_the_operator_can_run_these_operations(app: AppHarness, kind: str) -> None:
    who = Principal(kind=kind, user_id=0 if kind == "anonymous" else ANN)
    for operation in FOR_OPERATORS + SERVERS_OWN:
        error = None
        try:
            await dispatch_operation(
                app.entry, operation, who, {"guild_id": GUILD, "user_id": BOB, **MESSAGE}
            )
        except ApiError as refused:
            error = refused.error
        assert error is UNAUTHORIZED, operation.name
        assert await noted(app) == [], operation.name


async def test_the_operator_grants_and_revokes_roles(app: AppHarness) -> None:
    wish = {"guild": "Den", "user": "bob", "role": "mods"}
    for _ in range(2):
        assert await operate(app, "grant_role", **wish) == {"id": str(MODS)}
        assert roles_of(app, BOB) == (MODS,)
    assert await operate(app, "revoke_role", **{**wish, "role": str(MODS)}) == {"id": str(MODS)}
    assert roles_of(app, BOB) == ()
    assert [item[:2] for item in await noted(app)] == [
        ("revoke_role", BOB),
        ("grant_role", BOB),
        ("grant_role", BOB),
    ]
    await app.leader.save([User(id=BOT, username="stranger")])
    await is_refused(app, UNKNOWN_MEMBER, "grant_role", **{**wish, "user": "stranger"})
    await is_refused(app, UNKNOWN_GUILD, "grant_role", **{**wish, "guild": "1"})


async def test_the_operator_bans_and_unbans(app: AppHarness) -> None:
    await operate(app, "add_ban", guild="Den", user="cat", reason="spam")
    snapshot = app.leader.aggregates[GUILD].snapshot
    assert snapshot is not None
    assert CAT not in snapshot.members
    (ban,) = (await operate(app, "list_bans_as_operator", guild="Den"))["bans"]
    assert (ban["user"]["id"], ban["reason"]) == (str(CAT), "spam")
    await is_refused(app, MISSING_PERMISSIONS, "add_ban", guild="Den", user="ann")
    await operate(app, "remove_ban", guild="Den", user="cat")
    assert (await operate(app, "list_bans_as_operator", guild="Den"))["bans"] == []


async def test_the_operator_transfers_and_deletes_a_guild(app: AppHarness) -> None:
    await app.call("create_message", ANN, {"content": "hello"}, channel_id=TEXT)
    usage = await operate(app, "measure_guild", guild="Den")
    record = app.log.get(TEXT, app.log.last_id(TEXT) or 0)
    assert record is not None
    assert (usage["messages"], usage["message_bytes"]) == (1, len(record))
    await operate(app, "transfer_guild", guild="Den", user="bob")
    assert (await operate(app, "show_guild", guild="Den"))["owner"] == "bob"
    await operate(app, "delete_guild_as_operator", guild="Den")
    assert GUILD not in app.leader.aggregates
    assert await app.leader.metadata.guild_ids() == []
    await is_refused(app, UNKNOWN_GUILD, "show_guild", guild=str(GUILD))
    assert [item[0] for item in await noted(app)] == ["delete_guild", "transfer_guild"]


async def test_the_operator_deletes_a_message(app: AppHarness) -> None:
    await app.call("create_message", BOB, {"content": "hello"}, channel_id=TEXT)
    named = {"channel": str(TEXT), "message": str(app.log.last_id(TEXT))}
    shown = await operate(app, "show_message", **named)
    assert (shown["private"], shown["message"]["content"]) == (False, "hello")
    assert await noted(app) == [("read_messages", TEXT, 7)]
    await operate(app, "delete_message_as_operator", **named)
    await is_refused(app, UNKNOWN_MESSAGE, "show_message", **named)


async def test_the_operator_can_delete_a_damaged_message(app: AppHarness) -> None:
    runtime = app.leader
    await runtime.append(
        await runtime.load_aggregate(GUILD), LogEntry(EntryKind.CREATE, TEXT, 9, b"rubbish")
    )
    named = {"channel": str(TEXT), "message": "9"}
    await is_refused(app, UNKNOWN_MESSAGE, "show_message", **named)
    await operate(app, "delete_message_as_operator", **named)
    assert runtime.log.get(TEXT, 9) is None
    await is_refused(app, UNKNOWN_MESSAGE, "delete_message_as_operator", **named)


async def test_the_operator_ends_sessions(app: AppHarness) -> None:
    runtime = app.leader
    tokens = [Token(hash=bytes([i]), user_id=BOB, created_at_ms=i) for i in (1, 2, 3)]
    await runtime.save(tokens)
    first, *others = (await operate(app, "list_sessions", user="bob"))["sessions"]
    assert await operate(app, "end_sessions", user="bob", session=first["id"]) == {"ended": 1}
    assert (await operate(app, "list_sessions", user="bob"))["sessions"] == others
    assert await operate(app, "end_sessions", user="bob") == {"ended": 2}
    assert await runtime.metadata.user_tokens(BOB) == []
    application = Application(id=BOT, bot_id=BOT, owner_id=ANN, name="Pinger")
    token = Token(hash=b"bot", user_id=BOT, created_at_ms=0)
    await runtime.save([User(id=BOT, username="pinger", bot=True), application, token])
    created = (await operate(app, "reset_bot_token", user="pinger"))["token"]
    (kept,) = await runtime.metadata.user_tokens(BOT)
    assert kept.hash != b"bot"
    who = await runtime.tokens.authenticate(created)
    assert who is not None
    assert who.user_id == BOT
    assert await noted(app) == [
        ("reset_bot_token", BOT, 7),
        ("end_sessions", BOB, 7),
        ("end_sessions", BOB, 7),
    ]


async def test_lists_continue_after_the_last_id(app: AppHarness) -> None:
    seen: list[str] = []
    after = 0
    while users := (await operate(app, "list_users", after=after, limit=1))["users"]:
        seen += [user["username"] for user in users]
        after = int(users[-1]["id"])
    assert seen == ["ann", "bob", "cat"]
    members = await operate(app, "list_members_as_operator", guild="Den", after=ANN, limit=1)
    assert [member["user"]["username"] for member in members["members"]] == ["bob"]


async def test_dms_have_no_invites(app: AppHarness) -> None:
    created = await app.call("create_dm", ANN, {"recipient_id": str(BOB)})
    await is_refused(app, NOT_IN_DM, "create_invite", channel=created["id"])


async def test_backups_need_a_data_directory(app: AppHarness) -> None:
    await is_refused(app, FEATURE_DISABLED, "create_backup", directory="/nowhere")


async def test_no_blob_is_deleted_during_a_backup(app: AppHarness) -> None:
    runtime = app.coordinator

    async def bytes_of() -> Any:
        yield b"x"

    blob = await runtime.blobs.put(bytes_of(), 10)
    app.clock.seconds += BLOB_GRACE_S + 1
    async with runtime.files.gc_lock:
        collecting = runtime.tasks.start(collect_blobs(runtime), name="collect")
        await operate(app, "show_stats")
        assert await runtime.blobs.size(blob.hash) == 1
    assert await collecting == 1
