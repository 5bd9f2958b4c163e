"""Imported messages read as they did, and a later run fills what the first one could not get."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from hearth.actions.imports import ledger
from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.actions.messages.render import decode_messages
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignEmoji,
    ForeignInteraction,
    ForeignMember,
    ForeignOverwrite,
    ForeignReference,
    ForeignUser,
)
from hearth.core.imports.messages import ImportedMessageBuilder
from hearth.core.imports.models import SourceSpec
from hearth.core.imports.ports import ImportSource
from hearth.core.messages.files.attachments import IS_SPOILER
from hearth.core.messages.log import EntryKind
from hearth.core.permissions import P
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.hearth_export import HearthExportSource
from tests.support.actions.console import run_admin
from tests.support.actions.converter import eve, losses, read, run_import
from tests.support.actions.fake_source import EVE, NEWS, OLD, ROLE, TALK, channel, old_id
from tests.support.actions.import_runs import ImportEnv, move, single_process
from tests.support.actions.ownership import delete_for_good
from tests.support.samples.images import still

assert move


def file(number: int, **more: Any) -> list[ForeignAttachment]:
    return [ForeignAttachment(id=OLD + 90 + number, filename="_a_.txt", url=f"f{number}", **more)]


async def claim(move: ImportEnv, step: str = "assign") -> None:
    wish = {"guild": str(OLD), "author": "eve", "user": "dan"}
    await run_admin(move.app, "steer_author_as_operator", step=step, **wish)


@single_process
@pytest.mark.parametrize("source", [{}, {"kind": "dce", "path": "export"}], ids=["bot", "files"])
async def test_a_later_run_adds_lost_files_but_undoes_nothing(move: ImportEnv, source: Any) -> None:
    old, call = move.old, move.app.call
    for number in range(4):
        old.say(NEWS, [50 + number], content="", attachments=file(number, flags=IS_SPOILER))
    await move.whole(**source)
    assert [item["content"] for item in await read(move, NEWS)] == [r"||[\_a\_.txt]||"] * 4
    await claim(move)
    await sweep_all(move.runtime)
    await call("delete_message", move.owner, channel_id=NEWS, message_id=old_id(51))
    edit = {"content": "Gone"}
    await call("update_message", move.owner, edit, channel_id=NEWS, message_id=old_id(52))

    old.files = dict.fromkeys(("f0", "f1", "f2"), b"text")
    done = (await move.whole(**source))["done"]
    filled, edited, lost = await read(move, NEWS)
    assert (done["messages"], done["files"]) == (0, 1)
    assert (filled["content"], filled["author"]["username"]) == ("", "dan")
    assert [attachment["flags"] for attachment in filled["attachments"]] == [IS_SPOILER]
    assert (edited["content"], edited["attachments"], lost["attachments"]) == ("Gone", [], [])
    gaps = (await ledger.load_imported_ids(move.runtime, OLD)).get(ledger.gap_kind(NEWS))
    assert gaps == (None if source else {old_id(53)})
    await run_import(move)


@single_process
@pytest.mark.parametrize("source", [{}, {"kind": "dce", "path": "export"}], ids=["bot", "files"])
async def test_a_later_run_names_missing_files_once(move: ImportEnv, source: Any) -> None:
    move.old.files = {"f0": b"text"}
    layout = {"content": "", "flags": 1 << 15, "components": [{"type": 10, "content": "Hi"}]}
    full = "x" * move.runtime.settings.limits.import_length
    move.old.say(NEWS, [50], attachments=file(0) + file(1))
    move.old.say(NEWS, [51], attachments=file(2), **layout)
    move.old.say(NEWS, [52], attachments=file(3), content=full)
    with pytest.MonkeyPatch.context() as earlier_version:
        earlier_version.setattr(ImportedMessageBuilder, "_name_missing_files", lambda *_: "")
        await move.whole(**source)
    assert (await move.whole(**source))["done"]["files"] == 0
    text, parts, long = await read(move, NEWS)
    name = r"[\_a\_.txt]"
    assert (text["content"], len(text["attachments"])) == (f"word50\n{name}", 1)
    assert parts["components"][1]["content"] == long["embeds"][0]["description"] == name
    last_row = move.runtime.log.last_row()
    await move.whole(**source)
    assert move.runtime.log.last_row() == last_row


@single_process
async def test_links_lead_to_the_copies(move: ImportEnv) -> None:
    old = move.old
    url, other = (f"https://cdn.discordapp.com/attachments/{TALK}/{OLD + n}/a" for n in (90, 99))
    old.files = {"f0": b"text"}
    old.say(TALK, [40], attachments=file(0))
    old.say(TALK, [41], content=f"[map](<{url}?hm=a&>) `{url}` {other}.")
    old.say(NEWS, [42], content=f"||{url}||", embeds=[{"url": f"{url}?hm=b", "title": "a"}])
    old.say(
        NEWS,
        [43],
        content="https://a.example/p1",
        permalinks=[("https://a.example/p1", TALK, old_id(40))],
    )
    assert losses(await move.whole(kind="dce", path="export")) == {"link_expires": 1}
    local_url = f"{move.runtime.settings.origin}/channels/{OLD}/{TALK}/{old_id(40)}"
    assert (await read(move, TALK))[-1]["content"] == f"[map](<{local_url}>) `{url}` {other}."
    covered, permalink = await read(move, NEWS)
    assert (covered["content"], covered["embeds"][0]["url"]) == (f"||{local_url}||", local_url)
    assert permalink["content"] == local_url


@single_process
async def test_pins_keep_their_times_across_pages(move: ImportEnv) -> None:
    days = {0: 9, 1: 2, 15: 5, 30: 1}
    for number, day in days.items():
        message = move.old.said[TALK][number]
        message.pinned, message.pinned_at = True, f"2021-01-0{day}T00:00:00+00:00"
    await run_import(move)
    pins = (await move.app.call("list_pins", move.owner, channel_id=TALK))["items"]
    shown = [(pin["message"]["content"], pin["pinned_at"][9]) for pin in pins]
    assert shown == [("word0", "9"), ("word15", "5"), ("word1", "2"), ("word30", "1")]
    # A crash after the removal of a pin would lose it.
    rows = await move.runtime.log.journal(0, 1 << 20)
    assert EntryKind.UNPIN not in {kind for row in rows for kind, _, _ in row.entries}


@single_process
async def test_details_survive_an_import_and_an_export(move: ImportEnv, tmp_path: Path) -> None:
    old, bot, emoji_id = move.old, ForeignUser(id=OLD + 8, username="dice", bot=True), OLD + 77
    answer = {"author": bot, "webhook_id": bot.id, "application_id": bot.id}
    requested = ForeignInteraction(id=OLD + 9, user=eve, name="Greet", target_user=eve)
    published = ForeignReference(message_id=5, channel_id=6, guild_id=7)
    old.community.explicit_content_filter, old.community.mfa_level = 2, 1
    old.files, old.side[0].id = {"png": still()}, old_id(60)
    old.say(NEWS, [50], type=23, interaction=requested, **answer)
    old.say(NEWS, [51], tts=True, pinned=True, pinned_at="2021-01-01T00:00:00+00:00", **answer)
    old.say(NEWS, [52], flags=2, message_reference=published, parts_left_out=1)
    old.say(NEWS, [53], content=f"<:hi:{emoji_id}>", emojis=[ForeignEmoji(id=emoji_id, url="png")])
    old.say(TALK, [60], content="")
    assert await run_import(move) == dict.fromkeys(
        ("settings_left_out", "restriction_unsupported", "message_parts_left_out"), 1
    )
    command_answer, click_answer, copy, _ = first = await read(move, NEWS)
    assert (command_answer["type"], command_answer["application_id"]) == (23, str(bot.id))
    assert command_answer["interaction_metadata"]["target_user"]["username"] == "eve"
    assert (click_answer["author"], click_answer["tts"]) == (command_answer["author"], True)
    assert (copy["flags"], copy["message_reference"]["guild_id"]) == (2, "7")
    assert (await read(move, TALK))[-1]["thread"]["name"] == "side"

    async def open_export(wish: SourceSpec) -> ImportSource:
        return HearthExportSource(ImportArchive(Path(wish.path)))

    move.runtime.settings.data, pins = tmp_path, await move.runtime.log.pins(NEWS)
    path = (await run_admin(move.app, "export_guild", guild=str(OLD)))["path"]
    await move.step("undo")
    await move.rested()
    assert await move.runtime.metadata.asset(f"emojis/{emoji_id}") is None
    move.runtime.imports.open_source = open_export
    await move.whole(kind="hearth", path=path)
    assert (await read(move, NEWS), await move.runtime.log.pins(NEWS)) == (first, pins)
    assert await move.runtime.metadata.asset(f"emojis/{emoji_id}") is not None
    guild = await move.app.call("get_guild", move.owner, guild_id=OLD)
    assert guild["explicit_content_filter"] == 2


@single_process
async def test_an_export_carries_no_consent_to_publish(move: ImportEnv, tmp_path: Path) -> None:
    async def state() -> tuple[list[int], str, bool | None]:
        (newest,) = decode_messages(await move.runtime.log.page(NEWS, 1))
        return await move.runtime.metadata.publishing_guild_ids(), newest.content, newest.public

    async def open_export(wish: SourceSpec) -> ImportSource:
        return HearthExportSource(ImportArchive(Path(wish.path)))

    await run_import(move)
    call, settings = move.app.call, move.runtime.settings
    settings.data, settings.public_archive = tmp_path, True
    everyone = {"id": OLD, "allow": P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY}
    edit = {"type": 5, "permission_overwrites": [everyone]}
    await call("update_channel", move.owner, edit, channel_id=NEWS)
    await call("set_channel_archive", move.owner, {"published": True}, channel_id=NEWS)
    await call("create_message", move.owner, {"content": "Hi"}, channel_id=NEWS)
    assert await state() == ([OLD], "Hi", True)
    move.app.clock.seconds += 3600
    path = (await run_admin(move.app, "export_guild", guild=str(OLD)))["path"]
    await delete_for_good(move.app.entry, OLD)
    await move.rested()
    move.runtime.imports.open_source = open_export
    await move.whole(kind="hearth", path=path)
    assert await state() == ([], "Hi", None)


@single_process
async def test_an_export_carries_feeds_but_no_secret_url(move: ImportEnv, tmp_path: Path) -> None:
    async def open_export(wish: SourceSpec) -> ImportSource:
        return HearthExportSource(ImportArchive(Path(wish.path)))

    await run_import(move)
    call, move.runtime.settings.data = move.app.call, tmp_path
    feed = {"name": "News", "url": "https://kiln.example/feed", "role_id": str(ROLE)}
    await call("create_feed", move.owner, feed | {"is_public": True}, channel_id=NEWS)
    paid = {"name": "Paid", "url": "https://kiln.example/feed?auth=hunter2"}
    await call("create_feed", move.owner, paid, channel_id=NEWS)
    path = (await run_admin(move.app, "export_guild", guild=str(OLD)))["path"]
    with ZipFile(path) as archive:
        assert b"hunter2" not in archive.read("guild.json")
    await delete_for_good(move.app.entry, OLD)
    await move.rested()
    move.runtime.imports.open_source = open_export
    for _ in range(2):
        assert losses(await move.whole(kind="hearth", path=path))["feed_left_out"] == 1
    (imported,) = await call("list_guild_feeds", move.owner, guild_id=OLD)
    assert imported | feed | {"channel_id": str(NEWS)} == imported


async def test_denials_come_with_a_claim_and_grants_with_the_roles(move: ImportEnv) -> None:
    async def rules() -> dict[int, tuple[int, int]]:
        channels = (await move.runtime.load_aggregate(OLD)).snapshot.channels.values()
        return {
            c.id: (o.allow, o.deny) for c in channels for o in c.overwrites if o.id == move.owner
        }

    view, manage, channels = P.VIEW_CHANNEL, P.MANAGE_MESSAGES, move.old.community.channels
    move.old.roles_of_eve = [ROLE]
    channels[0].permission_overwrites = [ForeignOverwrite(id=EVE, type=1, allow=manage, deny=view)]
    channels[1].permission_overwrites = [ForeignOverwrite(id=ROLE, type=0, deny=view)]
    assert losses((await move.check())["check"]) == await run_import(move) == {"channel_denials": 2}
    await claim(move)
    assert await rules() == {TALK: (0, view), NEWS: (0, view)}
    channels.append(later := channel(OLD + 20, "later"))
    later.permission_overwrites = channels[1].permission_overwrites
    await run_import(move)
    assert (await rules())[later.id] == (0, view)
    await claim(move, "restore")
    assert await rules() == {TALK: (manage, view)}


async def test_restrictions_of_members_and_media_are_reported(
    move: ImportEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def iter_members() -> AsyncIterator[list[ForeignMember]]:
        yield [ForeignMember(user=eve, mute=True)]

    monkeypatch.setattr(move.old, "iter_members", iter_members)
    move.old.say(NEWS, [50], embeds=[{"type": "rich", "title": "Film", "flags": 1 << 6}])
    assert await run_import(move) == {"member_restrictions": 1, "sensitive_media": 1}
