"""Imported authors: their accounts, the moves of their messages, and their deletion."""

import asyncio
from pathlib import Path

import pytest
from msgspec.structs import replace

from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.actions.messages.copy_sync import replace_message
from hearth.actions.messages.render import decode_messages
from hearth.core.community.archive.rules import contributor_ids
from hearth.core.errors import (
    INVALID_RECIPIENTS,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NOT_THE_AUTHOR,
    UNKNOWN_AUTHOR,
    UNKNOWN_USER,
    ApiError,
)
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import MAX_ID
from hearth.core.imports.authors import ALL_GUILDS, hash_author_id
from hearth.core.imports.claims.models import ANONYMIZED, ERASED, Objection
from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignMember,
    ForeignOverwrite,
    ForeignUser,
)
from hearth.core.messages.pages import SharedPage
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.threads.models import ThreadCount
from hearth.core.users.models import User
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.slack.source import SlackSource
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.console import run_admin
from tests.support.actions.imported_guild import (
    EVE,
    GUS,
    ImportedGuild,
    form_error_code,
    single_process,
)
from tests.support.actions.messages import result_ids
from tests.support.actions.ownership import delete_for_good
from tests.support.actions.pages import Page
from tests.support.actions.undo import undo
from tests.support.import_sources import read_all
from tests.support.samples.slack_export import slack_message, write_export

OTHER, OTHER_TEXT = 3000, 3001


async def another(app: AppHarness, foreign_id: int = OTHER) -> ImportedGuild:
    """Import a second guild, which ann and bob are in."""
    guild = [
        Guild(id=OTHER, name="Other", owner_id=ANN),
        Role(id=OTHER, guild_id=OTHER, name="@everyone", permissions=DEFAULT_PERMISSIONS),
        Channel(id=OTHER_TEXT, guild_id=OTHER, type=0, name="text"),
        *(Member(guild_id=OTHER, user_id=item, joined_at_ms=1) for item in (ANN, BOB)),
    ]
    await app.leader.save(guild, aggregate_id=OTHER)
    return await ImportedGuild.open(app, OTHER, OTHER_TEXT, foreign_id=foreign_id)


async def test_messages_show_the_old_name_and_image(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(replace(EVE, avatar_url="picture"))
    await old.write(ForeignUser(id=77, username="a\u202e\0b" + "c" * 40, avatar_url="text"))
    await old.authors.resolve([ForeignUser(id=GUS.id)])  # Only the ID is known at first.
    await old.write(replace(GUS, avatar_url="lost"))
    eve, odd, gus = (item["author"] for item in await old.read())
    assert (eve["id"], eve["username"], eve["global_name"]) == (str(EVE.id), "eve", "Evie")
    assert eve["imported"] is True
    image = await app.leader.metadata.asset(f"avatars/{EVE.id}")
    assert image is not None
    assert image.hash == eve["avatar"]
    assert (odd["username"], gus["username"]) == ("ab" + "c" * 30, "gus")
    assert old.authors.failed_avatars == 2


@single_process
async def test_an_id_that_is_not_free_is_replaced_by_a_stable_one(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    unfree = [BOB, GUILD, TEXT, 0, -5, MAX_ID, 1 << 70]
    users = [ForeignUser(id=item, username="bob") for item in unfree]
    ids = (await old.authors.resolve(users)).ids
    assert len({*ids.values()} - {*unfree}) == len(unfree)
    assert max(ids.values()) < app.leader.make_id()
    assert (await (await ImportedGuild.open(app)).authors.resolve(users)).ids == ids
    assert await app.leader.metadata.user_by_name("bob") == User(id=BOB, username="bob")
    assert await app.leader.metadata.check() == []


@single_process
async def test_authors_are_no_users(app: AppHarness) -> None:
    await ImportedGuild.open(app)
    assert not await app.leader.metadata.has_accounts()
    assert (await app.leader.metadata.totals()).users == 3
    assert len((await run_admin(app, "list_users"))["users"]) == 3
    await app.expect_error(UNKNOWN_USER, "create_relationship", BOB, user_id=EVE.id)
    await app.expect_error(INVALID_RECIPIENTS, "create_dm", BOB, {"recipient_id": str(EVE.id)})
    for name in (str(EVE.id), "eve", f"Imported-{EVE.id:x}"):
        with pytest.raises(ApiError, match="Unknown User"):
            await run_admin(app, "create_reset_link", user=name)
    stranger = int((await run_admin(app, "create_user", username="eve"))["id"])
    await app.expect_error(UNKNOWN_USER, "get_user", stranger, user_id=EVE.id)
    assert (await app.call("get_user", BOB, user_id=EVE.id))["username"] == "eve"


async def test_a_claim_covers_the_versions_of_a_page(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    page = Page(app, TEXT, await old.write(GUS))
    (message,) = decode_messages(await old.runtime.log.page(TEXT, 1))
    id, editor_ids = message.id, (GUS.id, EVE.id)
    shared = SharedPage(
        id=id, role_ids=(GUILD,), version_id=id, editor_id=EVE.id, editor_ids=editor_ids
    )
    aggregate = await old.runtime.load_aggregate(GUILD)
    await replace_message(old.runtime, aggregate, message, replace(message, page=shared))
    await old.steer("assign", BOB)
    assert (await old.read())[0]["page"]["editor_id"] == str(BOB)
    await page.edit(ANN, "new")
    assert await page.history() == [(BOB, "old"), (ANN, "new")]
    (message,) = decode_messages(await old.runtime.log.page(TEXT, 1))
    assert {*contributor_ids(message)} == {GUS.id, BOB, ANN}
    await old.steer("release", by=BOB)
    await old.read()
    assert await page.history() == [(EVE.id, "old"), (ANN, "new")]


async def test_a_claim_moves_messages_and_mentions_and_can_be_undone(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    first = await old.write(EVE)
    await old.write(GUS, "hello {}", EVE)
    await old.write(EVE, channel_id=HIDDEN)
    before, at = await old.read(), {"channel_id": TEXT, "message_id": first}
    await old.steer("assign", BOB)
    app.take_events()
    mine, about = await old.read()
    assert app.take_events() == ["MESSAGES_RESTORE"] * 2
    assert (mine["author"]["id"], mine["edited_timestamp"]) == (str(BOB), None)
    assert (about["content"], about["mentions"][0]["id"]) == (f"hello <@{BOB}>", str(BOB))
    later = await old.write(EVE)
    assert await result_ids(app, BOB, author_id=BOB) == [later, first]
    assert (await app.snapshot()).members[BOB].roles == ()
    await app.call("update_message", BOB, {"flags": 0, "attachments": []}, **at)
    await app.call("delete_message", BOB, channel_id=TEXT, message_id=later)

    await old.steer("release", by=BOB)
    assert [item | {"edited_timestamp": None} for item in await old.read()] == before
    app.take_events()
    await app.expect_error(NOT_THE_AUTHOR, "update_message", BOB, {"content": "mine"}, **at)
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert [entry["user_id"] for entry in log["audit_log_entries"]] == [str(BOB), str(ANN)]


@single_process
async def test_two_authors_of_one_user_come_apart_again(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(GUS, "{} and {}", EVE, GUS)
    await old.write(EVE, "{}", GUS)
    before = await old.read()
    for author in (EVE, GUS):
        await old.steer("assign", BOB, of=author.id)
    assert await old.writers() == ["bob", "bob"]
    await old.steer("release")
    assert await old.writers() == ["bob", "eve"]
    await old.steer("release", of=GUS.id)
    assert await old.read() == before


@single_process
async def test_a_forged_import_reaches_nothing_in_another_guild(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(EVE)
    forged = await another(app)
    await forged.write(EVE)
    (copy,) = [int(item["author"]["id"]) for item in await forged.read()]
    with pytest.raises(ApiError) as caught:
        await forged.steer("assign", BOB)
    assert caught.value.error is UNKNOWN_AUTHOR
    app.take_events()
    await app.expect_error(UNKNOWN_USER, "ban_user_from_guild", ANN, guild_id=OTHER, user_id=EVE.id)
    await forged.steer("assign", BOB, of=copy)
    assert (await forged.writers(), await old.writers()) == (["bob"], ["eve"])
    secret = (await old.steer("link"))["url"].partition("#as=")[2]
    assert await form_error_code(forged.claim(BOB, "link", secret=secret)) == "LINK_EXPIRED"
    await forged.steer("erase", by=BOB, of=copy)
    await (await ImportedGuild.open(app)).write(EVE)
    assert (await forged.writers(), await old.writers()) == ([], ["eve", "eve"])


@single_process
@pytest.mark.parametrize("step", ["assign", "release", "restore", "link", "erase", "decline"])
async def test_members_cannot_steer_the_authors_of_others(app: AppHarness, step: str) -> None:
    old = await ImportedGuild.open(app)
    await old.steer("assign", BOB)
    # The claimer must not give themselves rights either.
    for who in (CAT, BOB) if step in ("restore", "assign", "link") else (CAT,):
        with pytest.raises(ApiError) as caught:
            await old.steer(step, BOB, by=who)
        assert caught.value.error is MISSING_PERMISSIONS


async def test_old_rights_follow_the_hierarchy(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Old rights come back even in a guild that is at the limit.
    monkeypatch.setattr("hearth.runtime.overwrite_limit.MAX_GUILD_OVERWRITES", 1)
    monkeypatch.setattr("hearth.runtime.overwrite_limit.RESTORATION_FACTOR", 1000)
    old = await ImportedGuild.open(app)
    admins = Role(id=2050, guild_id=GUILD, name="admins", position=6, permissions=P.ADMINISTRATOR)
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        cat = Member(guild_id=GUILD, user_id=CAT, joined_at_ms=3, roles=(admins.id,))
        await app.leader.commit(aggregate, save=[admins, cat])
    body = {"name": "plans", "type": 12}
    thread = int((await app.call("create_thread", ANN, body, channel_id=HIDDEN))["id"])
    await app.call("update_channel", ANN, {"archived": True}, channel_id=thread)
    await old.authors.import_members([ForeignMember(user=EVE, roles=[MODS, admins.id, 9])])
    rule = ForeignOverwrite(id=EVE.id, type=1, deny=P.ATTACH_FILES)
    await old.authors.import_access(
        [
            ForeignChannel(id=TEXT, type=0, permission_overwrites=[rule]),
            ForeignChannel(id=thread, type=12, member_ids=[EVE.id]),
        ]
    )
    await old.write(EVE, channel_id=thread)
    await old.steer("assign", BOB)
    done = await old.steer("restore", by=CAT)
    assert (done["given"], done["skipped"]) == (["mods", "#text", "plans"], ["admins"])
    snapshot = await app.snapshot()
    assert snapshot.members[BOB].roles == (MODS,)
    assert [(o.id, o.deny) for o in snapshot.channels[TEXT].overwrites] == [(BOB, P.ATTACH_FILES)]
    await app.call("get_channel", BOB, channel_id=thread)
    assert await old.writers(thread) == ["bob"]
    assert (await old.steer("restore"))["given"] == ["admins"]
    assert (await old.listed(claimed="true"))["authors"][0]["restored"] is True


@pytest.mark.parametrize("is_archived", [False, True])
@pytest.mark.parametrize("is_asker", [False, True])
async def test_only_its_asker_gets_back_into_a_request_to_the_moderators(
    app: AppHarness, is_asker: bool, is_archived: bool
) -> None:
    old = await ImportedGuild.open(app)
    request = ForeignChannel(
        id=await old.write(GUS) + 1,
        type=12,
        name="Help",
        parent_id=TEXT,
        contact=True,
        member_ids=[EVE.id, GUS.id],
    )
    await old.authors.import_access([request])
    aggregate = await app.leader.load_aggregate(GUILD)
    thread = Channel(
        id=request.id,
        guild_id=GUILD,
        type=12,
        name="Help",
        parent_id=TEXT,
        contact=True,
        owner_id=EVE.id if is_asker else GUS.id,
        auto_archive_duration=10080,
        archive_changed_ms=app.leader.wall_ms(),
    )
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=[thread, ThreadCount(thread_id=thread.id)])
    await app.call("update_channel", ANN, {"archived": is_archived}, channel_id=thread.id)
    await old.write(EVE)
    await old.steer("assign", BOB)
    app.take_events()
    app.commits.clear()
    await app.expect_error(MISSING_ACCESS, "list_messages", BOB, channel_id=thread.id)
    assert "Help" in (await old.steer("restore"))["given" if is_asker else "skipped"]
    if is_asker:
        await app.call("create_message", BOB, {"content": "Any news?"}, channel_id=thread.id)


async def test_an_erased_author_stays_out_after_an_undo_of_the_import(app: AppHarness) -> None:
    old, directory = await ImportedGuild.open(app), app.leader.metadata
    await old.write(EVE)
    kept = await old.write(EVE)
    await old.write(GUS, "hello {}", EVE)
    await app.call("delete_message", CAT, channel_id=TEXT, message_id=kept)
    await old.steer("assign", BOB)
    await app.run_job(sweep_all)
    assert [item.id for item in await directory.list_retained_messages_by_author(BOB, 0, 9)] == [
        kept
    ]
    await app.call("create_message", BOB, {"content": "new"}, channel_id=TEXT)
    await old.steer("erase", by=BOB)
    await old.write(EVE)  # The import still runs, and remembers her.
    assert await old.writers() == ["gus", "bob"]
    assert await directory.list_retained_copies(kept) == []
    assert (await app.call("get_user", ANN, user_id=EVE.id))["username"] == "deleted_user"
    assert (await old.listed(query="ev"))["authors"] == []

    await delete_for_good(app.entry)
    await app.leader.tasks.wait("follow-up")
    assert await directory.users([EVE.id, GUS.id]) == []
    again = await another(app, foreign_id=GUILD)
    await again.write(EVE)
    await again.write(GUS, "hello {}", EVE)
    (only,) = await again.read()
    assert only["mentions"][0]["username"] == "deleted_user"
    assert str(EVE.id) not in only["content"]


async def test_a_deleted_account_takes_its_authors_along(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(EVE)
    await old.steer("assign", BOB)  # No sweep has run yet.
    await run_admin(app, "delete_user", user="bob")
    assert await old.writers() == [f"deleted_user_{BOB:x}"]
    again = await another_without_bob(app)
    await again.write(EVE)
    await again.write(ForeignUser(id=BOB, username="bob"))  # From an older export of this server.
    assert await again.writers() == ["deleted_user"] * 2
    await run_admin(app, "delete_user", user=str(BOB), purge=True)
    assert await old.writers() == []


async def another_without_bob(app: AppHarness) -> ImportedGuild:
    again = await another(app, foreign_id=GUILD)
    await app.call("delete_guild_member", ANN, guild_id=OTHER, user_id=BOB)
    return again


async def test_an_objection_holds_before_and_after_imports(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(EVE)
    assert await run_admin(app, "record_objection", id=EVE.id) == {"guilds": 1}
    assert await run_admin(app, "record_objection", id=GUS.id) == {"guilds": 0}
    await old.write(GUS)
    assert await old.writers() == []
    await run_admin(app, "record_objection", id=GUS.id, lift=True)
    other = await another(app)
    await other.write(EVE)
    await other.write(GUS)
    assert await other.writers() == ["gus"]
    wish = {"guild": "Other", "author": "gus", "step": "assign", "user": "bob"}
    await run_admin(app, "steer_author_as_operator", **wish)
    (listed,) = (await run_admin(app, "list_authors_as_operator", guild="Other"))["authors"]
    assert (listed["claimed_by"]["username"], listed["moving"]) == ("bob", True)
    assert listed["foreign_id"] == str(GUS.id)


@single_process
@pytest.mark.parametrize(
    ("place", "state"), [(GUILD, ERASED), (ALL_GUILDS, ERASED), (GUILD, ANONYMIZED)]
)
async def test_a_restored_author_stays_out_until_the_objection_is_lifted(
    app: AppHarness, place: int, state: int
) -> None:
    await (await ImportedGuild.open(app)).write(EVE, "restored")
    # A restore carries the objection over, beside the author of the backup.
    mark = hash_author_id(app.leader.settings.key, place, EVE.id)
    await app.leader.write([Objection(mark=mark, state=state)])
    resumed = await ImportedGuild.open(app)
    await resumed.write(EVE, "out")
    await resumed.write(GUS, "other")
    await run_admin(app, "record_objection", id=EVE.id, lift=True)
    await (await ImportedGuild.open(app)).write(EVE, "lifted")
    assert [item["content"] for item in await resumed.read()] == ["restored", "other", "lifted"]


@single_process
async def test_an_undo_of_a_moderator_brings_no_erased_author_back(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    body = {"name": "plans", "type": 11}
    thread = int((await app.call("create_thread", ANN, body, channel_id=HIDDEN))["id"])
    for place in (HIDDEN, thread):
        await old.write(EVE, channel_id=place)
        await old.write(GUS, channel_id=place)
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    await old.steer("erase")
    await app.run_job(sweep_all)
    await undo(app, user_id=str(ANN))
    assert await old.writers(thread) == ["gus"]
    assert (await old.writers(HIDDEN))[1:] == ["gus"]  # After the notice of the thread.


@single_process
async def test_a_user_of_slack_is_kept_out_by_member_id(app: AppHarness, tmp_path: Path) -> None:
    day = [slack_message(1, "out", "U012AB3CD"), slack_message(2, "in", "U045EF6GH")]
    write_export(tmp_path, {"general/2021-03-04": day})
    found = await read_all(SlackSource(ImportArchive(tmp_path), None))
    await run_admin(app, "record_objection", slack_id="U012AB3CD")
    old = await ImportedGuild.open(app)
    for item in found.of("general"):
        await old.write(item.author, item.content)
    assert [item["content"] for item in await old.read()] == ["in"]
    assert (
        await form_error_code(run_admin(app, "record_objection", slack_id="ursulabee"))
        == "SLACK_ID_INVALID"
    )
    assert await form_error_code(run_admin(app, "record_objection")) == "BASE_TYPE_REQUIRED"


async def test_concurrent_imports_of_one_user_create_separate_authors(app: AppHarness) -> None:
    guilds = await ImportedGuild.open(app), await another(app, OTHER)
    one, other = await asyncio.gather(*(guild.authors.resolve([GUS]) for guild in guilds))
    users = await app.leader.metadata.users({one.ids[GUS.id], other.ids[GUS.id]})
    assert {user.imported_in for user in users} == {GUILD, OTHER}
