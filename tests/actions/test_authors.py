"""Imported authors: their accounts, the moves of their messages, and their deletion."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from hearth.actions.imports.moving import sweep_all
from hearth.core.errors import (
    INVALID_RECIPIENTS,
    MISSING_PERMISSIONS,
    NOT_THE_AUTHOR,
    UNKNOWN_USER,
    Refused,
)
from hearth.core.ids import MAX_ID
from hearth.core.import_errors import UNKNOWN_AUTHOR
from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignMember,
    ForeignOverwrite,
    ForeignUser,
)
from hearth.core.imports.people import EVERYWHERE, mark_of
from hearth.core.models.authors import ERASED, NAMELESS, Objection
from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Guild
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.core.models.users import User
from hearth.core.permissions import EVERYONE, P
from hearth.store.imports.archive import Archive
from hearth.store.imports.slack.source import SlackSource
from tests.actions.console import command
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.imported import EVE, GUS, Imported, fault, one_world
from tests.actions.test_search import found
from tests.actions.undoing import undo
from tests.slack_export import said, write_export
from tests.sources import read_all

OTHER, OTHER_TEXT = 3000, 3001


async def another(house: House, foreign_id: int = OTHER) -> Imported:
    """Import a second guild, which ann and bob are in."""
    guild = [
        Guild(id=OTHER, name="Other", owner_id=ANN),
        Role(id=OTHER, guild_id=OTHER, name="@everyone", permissions=EVERYONE),
        Channel(id=OTHER_TEXT, guild_id=OTHER, type=0, name="text"),
        *(Member(guild_id=OTHER, user_id=each, joined_at_ms=1) for each in (ANN, BOB)),
    ]
    await house.owner.save(guild, home=OTHER)
    return await Imported.open(house, OTHER, OTHER_TEXT, foreign_id=foreign_id)


async def test_messages_show_the_old_name_and_picture(house: House) -> None:
    old = await Imported.open(house)
    await old.write(replace(EVE, avatar_url="picture"))
    await old.write(ForeignUser(id=77, username="a\u202e\0b" + "c" * 40, avatar_url="text"))
    await old.authors.of([ForeignUser(id=GUS.id)])  # Only the ID is known at first.
    await old.write(replace(GUS, avatar_url="lost"))
    eve, odd, gus = (each["author"] for each in await old.read())
    assert (eve["id"], eve["username"], eve["global_name"]) == (str(EVE.id), "eve", "Evie")
    assert eve["imported"] is True
    picture = await house.owner.directory.asset(f"avatars/{EVE.id}")
    assert picture is not None
    assert picture.hash == eve["avatar"]
    assert (odd["username"], gus["username"]) == ("ab" + "c" * 30, "gus")
    assert old.authors.lost_pictures == 2


@one_world
async def test_an_id_that_is_not_free_is_replaced_by_a_stable_one(house: House) -> None:
    old = await Imported.open(house)
    unfree = [BOB, GUILD, TEXT, 0, -5, MAX_ID, 1 << 70]
    users = [ForeignUser(id=each, username="bob") for each in unfree]
    ids = (await old.authors.of(users)).ids
    assert len({*ids.values()} - {*unfree}) == len(unfree)
    assert max(ids.values()) < house.owner.make_id()
    assert (await (await Imported.open(house)).authors.of(users)).ids == ids
    assert await house.owner.directory.user_named("bob") == User(id=BOB, username="bob")
    assert await house.owner.directory.check() == []


@one_world
async def test_authors_are_no_people(house: House) -> None:
    await Imported.open(house)
    assert not await house.owner.directory.has_people()
    assert (await house.owner.directory.totals()).users == 3
    assert len((await command(house, "list_users"))["users"]) == 3
    await house.refused(UNKNOWN_USER, "create_relationship", BOB, user_id=EVE.id)
    await house.refused(INVALID_RECIPIENTS, "create_dm", BOB, {"recipient_id": str(EVE.id)})
    for name in (str(EVE.id), "eve", f"Imported-{EVE.id:x}"):
        with pytest.raises(Refused, match="Unknown User"):
            await command(house, "create_reset_link", user=name)
    stranger = int((await command(house, "create_user", username="eve"))["id"])
    await house.refused(UNKNOWN_USER, "get_user", stranger, user_id=EVE.id)
    assert (await house.call("get_user", BOB, user_id=EVE.id))["username"] == "eve"


async def test_a_claim_moves_messages_and_mentions_and_can_be_undone(house: House) -> None:
    old = await Imported.open(house)
    first = await old.write(EVE)
    await old.write(GUS, "hello {}", EVE)
    await old.write(EVE, channel_id=HIDDEN)
    before, at = await old.read(), {"channel_id": TEXT, "message_id": first}
    await old.steer("assign", BOB)
    house.told()
    mine, about = await old.read()
    assert house.told() == ["MESSAGES_RESTORE"] * 2
    assert (mine["author"]["id"], mine["edited_timestamp"]) == (str(BOB), None)
    assert (about["content"], about["mentions"][0]["id"]) == (f"hello <@{BOB}>", str(BOB))
    later = await old.write(EVE)
    assert await found(house, BOB, author_id=BOB) == [later, first]
    assert (await house.snapshot()).members[BOB].roles == ()
    await house.call("update_message", BOB, {"flags": 0, "attachments": []}, **at)
    await house.call("delete_message", BOB, channel_id=TEXT, message_id=later)

    await old.steer("release", by=BOB)
    assert [each | {"edited_timestamp": None} for each in await old.read()] == before
    house.told()
    await house.refused(NOT_THE_AUTHOR, "update_message", BOB, {"content": "mine"}, **at)
    log = await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert [each["user_id"] for each in log["audit_log_entries"]] == [str(BOB), str(ANN)]


@one_world
async def test_two_authors_of_one_person_come_apart_again(house: House) -> None:
    old = await Imported.open(house)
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


@one_world
async def test_a_forged_import_reaches_nothing_in_another_guild(house: House) -> None:
    old = await Imported.open(house)
    await old.write(EVE)
    forged = await another(house)
    await forged.write(EVE)
    (copy,) = [int(each["author"]["id"]) for each in await forged.read()]
    with pytest.raises(Refused) as caught:
        await forged.steer("assign", BOB)
    assert caught.value.error is UNKNOWN_AUTHOR
    house.told()
    await house.refused(UNKNOWN_USER, "ban_user_from_guild", ANN, guild_id=OTHER, user_id=EVE.id)
    await forged.steer("assign", BOB, of=copy)
    assert (await forged.writers(), await old.writers()) == (["bob"], ["eve"])
    secret = (await old.steer("link"))["url"].partition("#as=")[2]
    assert await fault(forged.claim(BOB, "link", secret=secret)) == "LINK_EXPIRED"
    await forged.steer("erase", by=BOB, of=copy)
    await (await Imported.open(house)).write(EVE)
    assert (await forged.writers(), await old.writers()) == ([], ["eve", "eve"])


@one_world
@pytest.mark.parametrize("step", ["assign", "release", "restore", "link", "erase", "decline"])
async def test_members_cannot_steer_the_authors_of_others(house: House, step: str) -> None:
    old = await Imported.open(house)
    await old.steer("assign", BOB)
    # The claimer must not give themselves rights either.
    for who in (CAT, BOB) if step in ("restore", "assign", "link") else (CAT,):
        with pytest.raises(Refused) as caught:
            await old.steer(step, BOB, by=who)
        assert caught.value.error is MISSING_PERMISSIONS


async def test_old_rights_follow_the_hierarchy(house: House) -> None:
    old = await Imported.open(house)
    admins = Role(id=2050, guild_id=GUILD, name="admins", position=6, permissions=P.ADMINISTRATOR)
    home = await house.owner.home(GUILD)
    async with home.busy.turn:
        cat = Member(guild_id=GUILD, user_id=CAT, joined_at_ms=3, roles=(admins.id,))
        await house.owner.commit(home, [admins, cat], [], [])
    body = {"name": "plans", "type": 12}
    thread = int((await house.call("create_thread", ANN, body, channel_id=HIDDEN))["id"])
    await house.call("update_channel", ANN, {"archived": True}, channel_id=thread)
    await old.authors.remember_members([ForeignMember(user=EVE, roles=[MODS, admins.id, 9])])
    rule = ForeignOverwrite(id=EVE.id, type=1, deny=P.ATTACH_FILES)
    await old.authors.remember_access(
        [
            ForeignChannel(id=TEXT, type=0, permission_overwrites=[rule]),
            ForeignChannel(id=thread, type=12, member_ids=[EVE.id]),
        ]
    )
    await old.write(EVE, channel_id=thread)
    await old.steer("assign", BOB)
    done = await old.steer("restore", by=CAT)
    assert (done["given"], done["skipped"]) == (["mods", "#text", "plans"], ["admins"])
    snapshot = await house.snapshot()
    assert snapshot.members[BOB].roles == (MODS,)
    assert [(o.id, o.deny) for o in snapshot.channels[TEXT].overwrites] == [(BOB, P.ATTACH_FILES)]
    await house.call("get_channel", BOB, channel_id=thread)
    assert await old.writers(thread) == ["bob"]
    assert (await old.steer("restore"))["given"] == ["admins"]
    assert (await old.listed(claimed="true"))["authors"][0]["restored"] is True


async def test_an_erased_author_stays_out_after_an_undo_of_the_import(house: House) -> None:
    old, directory = await Imported.open(house), house.owner.directory
    await old.write(EVE)
    kept = await old.write(EVE)
    await old.write(GUS, "hello {}", EVE)
    await house.call("delete_message", CAT, channel_id=TEXT, message_id=kept)
    await old.steer("assign", BOB)
    await sweep_all(house.owner)
    assert [each.id for each in await directory.kept_messages_by(BOB, 0, 9)] == [kept]
    await house.call("create_message", BOB, {"content": "new"}, channel_id=TEXT)
    await old.steer("erase", by=BOB)
    await old.write(EVE)  # The import still runs, and remembers her.
    assert await old.writers() == ["gus", "bob"]
    assert await directory.kept_copies(kept) == []
    assert (await house.call("get_user", ANN, user_id=EVE.id))["username"] == "deleted_user"
    assert (await old.listed(query="ev"))["authors"] == []

    await house.call("delete_guild", ANN, guild_id=GUILD)
    assert await directory.users([EVE.id, GUS.id]) == []
    again = await another(house, foreign_id=GUILD)
    await again.write(EVE)
    await again.write(GUS, "hello {}", EVE)
    (only,) = await again.read()
    assert only["mentions"][0]["username"] == "deleted_user"
    assert str(EVE.id) not in only["content"]


@one_world
async def test_a_deleted_account_takes_its_authors_along(house: House) -> None:
    old = await Imported.open(house)
    await old.write(EVE)
    await old.steer("assign", BOB)  # No sweep has run yet.
    await command(house, "delete_user", user="bob")
    assert await old.writers() == [f"deleted_user_{BOB:x}"]
    again = await another_without_bob(house)
    await again.write(EVE)
    await again.write(ForeignUser(id=BOB, username="bob"))  # From an older export of this server.
    assert await again.writers() == ["deleted_user"] * 2
    await command(house, "delete_user", user=str(BOB), purge=True)
    assert await old.writers() == []


async def another_without_bob(house: House) -> Imported:
    again = await another(house, foreign_id=GUILD)
    await house.call("delete_guild_member", ANN, guild_id=OTHER, user_id=BOB)
    return again


@one_world
async def test_an_objection_holds_before_and_after_imports(house: House) -> None:
    old = await Imported.open(house)
    await old.write(EVE)
    assert await command(house, "record_objection", id=EVE.id) == {"guilds": 1}
    assert await command(house, "record_objection", id=GUS.id) == {"guilds": 0}
    await old.write(GUS)
    assert await old.writers() == []
    await command(house, "record_objection", id=GUS.id, lift=True)
    other = await another(house)
    await other.write(EVE)
    await other.write(GUS)
    assert await other.writers() == ["gus"]
    wish = {"guild": "Other", "author": "gus", "step": "assign", "user": "bob"}
    await command(house, "steer_author_as_operator", **wish)
    (listed,) = (await command(house, "list_authors_as_operator", guild="Other"))["authors"]
    assert (listed["claimed_by"]["username"], listed["moving"]) == ("bob", True)


@one_world
@pytest.mark.parametrize(
    ("place", "state"), [(GUILD, ERASED), (EVERYWHERE, ERASED), (GUILD, NAMELESS)]
)
async def test_a_restored_author_stays_out_until_the_objection_is_lifted(
    house: House, place: int, state: int
) -> None:
    await (await Imported.open(house)).write(EVE, "restored")
    # A restore carries the objection over, beside the author of the backup.
    mark = mark_of(house.owner.settings.key, place, EVE.id)
    await house.owner.write([Objection(mark=mark, state=state)])
    resumed = await Imported.open(house)
    await resumed.write(EVE, "out")
    await resumed.write(GUS, "other")
    await command(house, "record_objection", id=EVE.id, lift=True)
    await (await Imported.open(house)).write(EVE, "lifted")
    assert [each["content"] for each in await resumed.read()] == ["restored", "other", "lifted"]


@one_world
async def test_an_undo_of_a_moderator_brings_no_erased_author_back(house: House) -> None:
    old = await Imported.open(house)
    body = {"name": "plans", "type": 11}
    thread = int((await house.call("create_thread", ANN, body, channel_id=HIDDEN))["id"])
    for place in (HIDDEN, thread):
        await old.write(EVE, channel_id=place)
        await old.write(GUS, channel_id=place)
    await house.call("delete_channel", ANN, channel_id=HIDDEN)
    await old.steer("erase")
    await sweep_all(house.owner)
    await undo(house, user_id=str(ANN))
    assert await old.writers(thread) == ["gus"]
    assert (await old.writers(HIDDEN))[1:] == ["gus"]  # After the notice of the thread.


@one_world
async def test_a_person_of_slack_is_kept_out_by_member_id(house: House, tmp_path: Path) -> None:
    day = [said(1, "out", "U012AB3CD"), said(2, "in", "U045EF6GH")]
    write_export(tmp_path, {"general/2021-03-04": day})
    found = await read_all(SlackSource(Archive(tmp_path), None))
    await command(house, "record_objection", slack_id="U012AB3CD")
    old = await Imported.open(house)
    for each in found.of("general"):
        await old.write(each.author, each.content)
    assert [each["content"] for each in await old.read()] == ["in"]
    assert (
        await fault(command(house, "record_objection", slack_id="ursulabee")) == "SLACK_ID_INVALID"
    )
    assert await fault(command(house, "record_objection")) == "BASE_TYPE_REQUIRED"
