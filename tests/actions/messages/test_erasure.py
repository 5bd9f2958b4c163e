"""Deletion reaches every copy: marked words are written, deleted by each path, and searched for."""

from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from hearth.actions.imports.claims.erasure import add_global_objection, apply_objections
from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.actions.imports.ledger import build_page
from hearth.actions.webhooks import crossposts
from hearth.core.errors import CANNOT_MESSAGE_USER, MISSING_PERMISSIONS, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.imports.authors import hash_author_id
from hearth.core.imports.claims.models import ERASED, Objection
from hearth.core.messages.erasure.models import DELETED_NAME, Erasure
from hearth.core.messages.erasure.redaction import as_copy
from hearth.core.messages.forwards import Forward
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message, MessageFlag, MessageReference, MessageType
from hearth.core.messages.record import encode_record
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import P
from hearth.runtime.cursors import cursor_name
from hearth.runtime.dispatch import dispatch_operation
from hearth.server.storage.compaction import finish_pending
from hearth.store.metadata.queries.erasure import ERASED_MESSAGES
from hearth.store.metadata.schema import TABLES
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.automod import ALERT, NAMES, rule
from tests.support.actions.erasure import IN_POSTS, MESSAGE, TITLES, WRITTEN, Scene, marks, remains
from tests.support.actions.imported_guild import EVE, ImportedGuild
from tests.support.actions.ownership import delete_for_good
from tests.support.actions.undo import (
    GUILD_PARAMS,
    expire,
    history,
    set_mod_permissions,
    undo,
    wait_for_deletions,
)
from tests.support.memory_metadata import memory_store

PROFILE = {"name", "bio", "pronouns", "nick", "given", "caught", "note", "later"}


@pytest.fixture
async def scene(app: AppHarness) -> Scene:
    created = Scene(app)
    await created.write()
    assert await created.shown() == WRITTEN
    return created


Path = tuple[Callable[[Scene], Awaitable[object]], set[str]]

UNDOABLE: dict[str, Path] = {
    "moderator": (lambda s: s.delete_each(ANN), MESSAGE),
    "bulk": (
        lambda s: s.call("bulk_delete_messages", ANN, {"messages": s.messages}, channel_id=s.news),
        MESSAGE,
    ),
    "threads": (lambda s: s.delete_channels(*s.threads), TITLES | IN_POSTS),
    "channels": (lambda s: s.delete_channels(s.news, s.forum), WRITTEN),
    "ban": (Scene.ban, WRITTEN),
}
PATHS: dict[str, Path] = UNDOABLE | {
    "author": (lambda s: s.delete_each(BOB), MESSAGE),
    "own post": (lambda s: s.call("delete_channel", BOB, channel_id=s.threads[0]), {"lonely"}),
    "edit": (
        lambda s: s.call(
            "update_message", BOB, {"content": "x"}, channel_id=s.news, message_id=s.messages[2]
        ),
        {"news"},
    ),
    "community": (lambda s: delete_for_good(s.app.entry), WRITTEN),
    "purge": (lambda s: operate(s.app, "delete_user", "bob", purge=True), WRITTEN),
}


@pytest.mark.parametrize("path", PATHS)
async def test_a_deletion_reaches_every_copy(scene: Scene, path: str) -> None:
    delete, words = PATHS[path]
    await delete(scene)
    assert await scene.shown() == WRITTEN - words, await remains(scene.app)
    if path in UNDOABLE:
        await expire(scene.app)
    found = await remains(scene.app)
    assert found.keys() == WRITTEN - words, found


@pytest.mark.parametrize("path", UNDOABLE)
async def test_an_undo_refills_the_copies(scene: Scene, path: str) -> None:
    async def copies() -> list[set[str]]:
        assert await scene.shown() == WRITTEN
        pages = [
            await scene.call("list_messages", CAT, channel_id=id)
            for id in (scene.news, scene.inbox, scene.dm)
        ]
        return [marks(message) for page in pages for message in page]

    before = await copies()
    scene.app.clock.seconds += 1000
    await UNDOABLE[path][0](scene)
    await remains(scene.app)
    await undo(scene.app, user_id=str(ANN), seconds=600)
    assert await copies() == before


async def test_no_undo_brings_back_what_the_author_deleted(scene: Scene) -> None:
    id = await scene.forward(scene.news, scene.messages[0], TEXT)
    await scene.forward(scene.news, scene.messages[0], HIDDEN)
    scene.app.clock.seconds += 1000
    await scene.call("delete_message", ANN, channel_id=TEXT, message_id=id)
    await scene.delete_channels(HIDDEN)
    await scene.delete_each(BOB)
    assert MESSAGE.isdisjoint(await remains(scene.app))
    await undo(scene.app, user_id=str(ANN), seconds=600)
    for channel_id in (TEXT, HIDDEN):
        (forward,) = await history(scene.app, channel_id)
        assert marks(forward) == set()


@pytest.mark.low_thresholds
async def test_a_bulk_deletion_erases_only_the_callers_messages(app: AppHarness) -> None:
    ids: list[int] = []
    for author in (ANN, BOB):
        message = await app.call("create_message", author, {"content": "hi"}, channel_id=TEXT)
        ids.append(int(message["id"]))
    await app.call("bulk_delete_messages", ANN, {"messages": ids}, channel_id=TEXT)
    runtime: Any = app.leader
    erased = await runtime.metadata._database.read(lambda c: ERASED_MESSAGES.few(c, ""))
    assert [record.id for record in erased] == ids[:1]


async def test_no_undo_brings_back_the_titles_of_a_deleted_account(scene: Scene) -> None:
    await set_mod_permissions(scene.app, P.BAN_MEMBERS)
    await scene.ban(CAT)
    await wait_for_deletions(scene.app)
    await operate(scene.app, "delete_user", "bob")
    await undo(scene.app)
    assert await remains(scene.app) == {}
    (post,) = (await scene.call("thread_search", ANN, channel_id=scene.forum))["threads"]
    assert post["name"] == DELETED_NAME
    assert [m["content"] for m in await history(scene.app, scene.threads[1])] == ["an answer"]


async def test_a_refill_shows_nothing_that_was_never_forwarded(scene: Scene) -> None:
    runtime = scene.app.leader_of(scene.dm)
    at = {"channel_id": scene.news, "message_id": scene.messages[0]}
    await scene.call("update_message", BOB, {"content": "zqsecret0"}, **at)
    forged = Message(
        id=77,
        channel_id=scene.dm,
        author_id=CAT,
        type=0,
        content="",
        flags=MessageFlag.HAS_SNAPSHOT | MessageFlag.SOURCE_MESSAGE_DELETED,
        reference=MessageReference(scene.news, scene.messages[2], GUILD, 1),
        forward=Forward(type=0, created_at_ms=0),
    )
    await runtime.append(
        await runtime.load_aggregate(scene.dm),
        LogEntry(EntryKind.IMPORT, scene.dm, 77, encode_record(forged)),
    )
    await runtime.write([build_page(scene.dm, [77]), *filter(None, [as_copy(forged)])])
    scene.app.clock.seconds += 1000
    await scene.delete_each(ANN)
    await remains(scene.app)
    await undo(scene.app, user_id=str(ANN), seconds=600)
    assert "secret" in await scene.shown()
    assert marks(await history(scene.app, scene.dm)) == set()


async def test_a_new_title_replaces_the_old_one_in_the_channel(scene: Scene) -> None:
    await scene.call("update_channel", BOB, {"name": "calm"}, channel_id=scene.threads[2])
    assert "thread" not in await scene.shown()


async def test_authors_cannot_delete_what_others_wrote(scene: Scene) -> None:
    scene.app.take_events()
    for who, id in zip((CAT, BOB, BOB), scene.threads, strict=True):
        await scene.app.expect_error(MISSING_PERMISSIONS, "delete_channel", who, channel_id=id)


async def test_a_restored_author_is_erased_again_with_their_titles(app: AppHarness) -> None:
    runtime, old = app.leader, await ImportedGuild.open(app)
    await old.write(EVE, "zqtext0")
    thread = Channel(
        id=77,
        guild_id=GUILD,
        type=11,
        name="zqthread0",
        parent_id=TEXT,
        owner_id=EVE.id,
        archived=True,
        created_at_ms=runtime.wall_ms(),
    )
    await runtime.write(
        [thread, Objection(mark=hash_author_id(runtime.settings.key, GUILD, EVE.id), state=ERASED)]
    )
    assert (await remains(app)).keys() == {"text", "thread"}
    await apply_objections(runtime)
    await sweep_all(runtime)
    assert await remains(app) == {}


async def test_copies_from_before_the_index_are_found(app: AppHarness) -> None:
    scene, runtime = Scene(app), app.leader
    await scene.write()
    await scene.delete_each(BOB)
    for journal, row in (await runtime.log.last_rows()).items():
        await runtime.metadata.consume(cursor_name(runtime, crossposts.NAME, journal), row, (), ())
    assert (await remains(app)).keys() == WRITTEN - MESSAGE


@pytest.mark.parametrize("is_legacy", [False, True])
async def test_an_objection_to_imports_is_no_purge(scene: Scene, is_legacy: bool) -> None:
    await operate(scene.app, "delete_user", "bob")
    await add_global_objection(scene.app.leader, BOB)
    if is_legacy:
        await scene.app.leader.write([], [Erasure(user_id=BOB, state=ERASED)])
    assert (await remains(scene.app)).keys() == WRITTEN


async def test_the_purge_of_an_earlier_version_is_finished(app: AppHarness) -> None:
    await operate(app, "delete_user", "bob")
    await add_global_objection(app.leader, BOB)
    await app.leader.write([], [Erasure(user_id=BOB, state=ERASED)])
    await app.run_job(finish_pending)
    assert await app.leader.metadata.erasure_states() == {BOB: ERASED}


async def test_an_interrupted_purge_is_finished(scene: Scene) -> None:
    await operate(scene.app, "delete_user", "bob")
    assert (await remains(scene.app)).keys() == WRITTEN
    await dispatch_operation(
        scene.app.leader, OPERATIONS["withdraw_claimed"], SYSTEM, {"user_id": BOB, "purge": 1}
    )
    assert await remains(scene.app) == {}


async def test_a_deleted_account_leaves_no_name_and_a_purge_no_evidence(app: AppHarness) -> None:
    scene, words = Scene(app), {"trigger_metadata": {"keyword_filter": ["zqc*"]}}
    profile = {"global_name": "zqname0", "bio": "zqbio0", "pronouns": "zqpronouns0"}
    await scene.call("update_my_user", BOB, profile)
    await scene.call("update_my_guild_member", BOB, {"nick": "zqnick0"}, **GUILD_PARAMS)
    await scene.call("update_guild_member", ANN, {"nick": "zqgiven0"}, user_id=BOB, **GUILD_PARAMS)
    await scene.call("update_note", BOB, {"note": "zqnote0"}, user_id=ANN)
    await scene.call("create_character", BOB, {"name": "zqmira0", "tags": [{"prefix": "zqtag0"}]})
    later = {
        "content": "zqlater0",
        "channel_id": str(TEXT),
        "scheduled_at": "2027-01-16T00:00:00Z",
    }
    await scene.call("schedule_message", BOB, later)
    await rule(app, actions=[ALERT], **words)
    reported = await scene.make("create_message", BOB, {"content": "zqcurse0"}, channel_id=TEXT)
    reply = await scene.make("create_message", CAT, {"content": "oh"}, channel_id=TEXT)
    for id in (reported, reply):
        await scene.call(
            "report_message", ANN, {"category": "spam"}, channel_id=TEXT, message_id=id
        )
    await rule(app, **NAMES | words | {"actions": [ALERT]})
    await scene.call("update_my_guild_member", BOB, {"nick": "zqcaught0"}, **GUILD_PARAMS)
    await scene.call("report_member", ANN, {"category": "spam"}, user_id=BOB, **GUILD_PARAMS)
    await scene.call("delete_message", BOB, channel_id=TEXT, message_id=reported)
    assert (await remains(app)).keys() == PROFILE | {"curse", "mira", "tag"}
    entries = await app.leader.metadata.audit_entries(GUILD, 99)
    await operate(app, "delete_user", "bob")
    assert await remains(app) == {"curse": {"log", "reports"}}
    await app.leader.write(entries, [Erasure(user_id=BOB, state=0)])  # As earlier versions left it.
    assert (await remains(app)).keys() == {"curse"}
    await operate(app, "delete_user", str(BOB), purge=True)
    assert await remains(app) == {}


async def test_a_deleted_account_takes_no_direct_messages(app: AppHarness) -> None:
    bob = {"recipient_id": str(BOB)}
    dm = int((await app.call("create_dm", ANN, bob))["id"])
    await app.call("create_message", BOB, {"content": "bye"}, channel_id=dm)
    await operate(app, "delete_user", "bob")
    (recipient,) = (await app.call("create_dm", ANN, bob))["recipients"]
    assert recipient["username"] == f"deleted_user_{BOB:x}"
    assert app.take_events().count("CHANNEL_UPDATE") == 1
    await app.expect_error(
        CANNOT_MESSAGE_USER, "create_message", ANN, {"content": "?"}, channel_id=dm
    )
    await app.expect_error(CANNOT_MESSAGE_USER, "create_dm", CAT, bob)
    await app.expect_error(CANNOT_MESSAGE_USER, "create_dm", ANN, {"recipients": [BOB, CAT]})
    with pytest.raises(ApiError):
        await app.call("create_relationship", CAT, {}, user_id=BOB)


OUTLASTS_ACCOUNTS = {
    "redacted by `redact_user`": "audit_log moderator_actions",
    "replaced or deleted by `_forget`": "users",
    "threads go with a purge, the rest belongs to the community": "channels",
    "goes when its step has run": "outbox",
    "goes with its message": "attachments",
    "a purge erases the person's versions, and passes their pages on": "pages page_versions",
    "belongs to the community": "guilds roles emojis stickers sounds webhooks invites"
    " invite_targets vanity_addresses welcomes role_menus automod_rules scheduled_events templates"
    " bridged_channels feeds",
    "belongs to the operator": "operator_log alerts imports origins",
    "has no text of people": "imported_things objections retention_rules bridge_pairs receipts"
    " bridge_titles owner_actions message_locations rosters",
}
"""Why a table with text needs no foreign key that deletes its rows with an account."""


async def test_each_table_with_text_has_a_rule_for_deleted_accounts() -> None:
    store = await memory_store()
    statement = (
        "WITH RECURSIVE gone(name) AS (SELECT 'users' UNION SELECT t.name"
        " FROM gone, sqlite_schema t, pragma_foreign_key_list(t.name) k"
        " WHERE k.[table] = gone.name AND k.on_delete = 'CASCADE')"
        " SELECT name FROM gone WHERE name <> 'users'"
    )
    cascading = {name for (name,) in await store._database.read(lambda c: c.all(statement))}
    await store.close()
    outlasting = {table.name for table in TABLES if table.text_columns} - cascading
    assert outlasting == {*" ".join(OUTLASTS_ACCOUNTS.values()).split()}


OWN_TEXT = """
DEFAULT REPLY CHAT_INPUT_COMMAND CONTEXT_MENU_COMMAND CHANNEL_NAME_CHANGE CHANNEL_FOLLOW_ADD
STAGE_START STAGE_END STAGE_TOPIC AUTO_MODERATION_ACTION
"""
NO_TEXT = """
RECIPIENT_ADD RECIPIENT_REMOVE CALL CHANNEL_ICON_CHANGE CHANNEL_PINNED_MESSAGE USER_JOIN GUILD_BOOST
THREAD_STARTER_MESSAGE STAGE_SPEAKER GUILD_INCIDENT_ALERT_MODE_ENABLED GUILD_INCIDENT_REPORT_RAID
GUILD_INCIDENT_ALERT_MODE_DISABLED GUILD_INCIDENT_REPORT_FALSE_ALARM MESSAGES_MOVED
ENCRYPTION_REQUESTED ENCRYPTION_STARTED
"""


def test_each_message_type_is_a_copy_or_listed_as_none() -> None:
    fields: Any = {"id": 1, "channel_id": 2, "author_id": 3, "reference": MessageReference(2, 4)}
    others = {t.name for t in MessageType if not as_copy(Message(type=t, content="", **fields))}
    assert others == {*OWN_TEXT.split(), *NO_TEXT.split()}
