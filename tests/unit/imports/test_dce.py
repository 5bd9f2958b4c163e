"""The source for DiscordChatExporter's files, with the awkward cases of real exports."""

import json
import os
import shutil
import tracemalloc
from pathlib import Path
from typing import Any

import pytest

from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.core.permissions import DEFAULT_PERMISSIONS
from hearth.store.imports import merging
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.dce.source import DceSource
from hearth.store.imports.format_detection import detect_export_format
from tests.support.import_sources import SourceContents, read_all
from tests.support.samples.dce_export import (
    GUESTS,
    GUILD_ID,
    KEEPERS,
    attachment,
    channel,
    emoji,
    id_at,
    message,
    save_media,
    user,
    user_id,
    write_channel,
    write_export,
)
from tests.support.sizes import size

ANN, BOB = user(1, "ann", "Ann the Keeper", [KEEPERS, GUESTS]), user(2, "bob", "Bob")
GENERAL_ID, RULES_ID, PARTY_ID = GUILD_ID + 201, GUILD_ID + 202, GUILD_ID + 401
GENERAL = channel(GENERAL_ID, "general")
LATER = "2023-01-01T01:30:00-08:00"


async def read(folder: Path, guild_id: int | None = None) -> SourceContents:
    return await read_all(DceSource(ImportArchive(folder), guild_id))


def numbered(*minutes: int, text: str = "{}", author: Any = ANN) -> list[Any]:
    return [message(id_at(minute), author, text.format(minute)) for minute in minutes]


async def test_a_folder_and_its_zip_give_the_same(tmp_path: Path) -> None:
    counts = write_export(tmp_path / "export", 450, 2, people=9, file_every=100)
    whole = await read(tmp_path / "export")
    assert (whole.survey.messages, whole.survey.files, len(whole.members)) == (counts, 6, 9)
    packed = await read(Path(shutil.make_archive(str(tmp_path / "a"), "zip", tmp_path / "export")))
    assert (packed.survey, packed.messages) == (whole.survey, whole.messages)


async def test_nobody_gets_a_right_that_the_files_do_not_show(tmp_path: Path) -> None:
    gone = [user(n, "Deleted User") for n in (3, 4)]
    reported = [message(id_at(n), item, "hi") for n, item in enumerate([ANN, *gone])]
    found = await read(write_channel(tmp_path / "a.json", GENERAL, reported))
    roles = {role.name: (role.permissions, role.color) for role in found.survey.guild.roles}
    assert roles == {
        "@everyone": (DEFAULT_PERMISSIONS, 0),
        "Keepers": (0, 0xE91E63),
        "Guests": (0, 0),
    }
    assert [channel.permission_overwrites for channel in found.survey.guild.channels] == [
        None,
        None,
    ]
    [ann] = found.members
    assert (ann.user.global_name, ann.roles) == ("Ann the Keeper", [GUILD_ID + 101, GUILD_ID + 102])
    assert [item.author.id for item in found.of("general")] == [*map(user_id, (1, 3, 4))]
    missing = "dce_permissions_missing", "dce_restrictions_missing", "dce_threads_missing"
    assert found.losses == dict.fromkeys(missing, 1)


async def test_split_renamed_and_overlapping_files_join(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(merging, "SORT_WINDOW_SIZE", 2)
    write_channel(tmp_path / "z [part 2].json", GENERAL, numbered(1, 2))
    write_channel(tmp_path / "old/general-20220101.json", GENERAL, numbered(3, 5, 7))
    write_channel(tmp_path / "reversed.txt", GENERAL, numbered(12, 11, 10, 9, 8))
    renamed, again = channel(GENERAL_ID, "lobby"), numbered(4, 5, 6, text="{} edited")
    write_channel(tmp_path / "again.json", renamed, again, exportedAt=LATER)
    texts = (await read(tmp_path)).texts("lobby")
    assert texts == ["1", "2", "3", "4 edited", "5 edited", "6 edited", *map(str, range(7, 13))]


async def test_a_torn_file_is_named_and_its_whole_messages_come(tmp_path: Path) -> None:
    path = write_channel(tmp_path / "a.json", GENERAL, numbered(1, 2, 3))
    text = path.read_text()
    path.write_text(text[: text.index('"content": "3"')])
    (tmp_path / "b.json").write_text(text[:150])
    (tmp_path / "c.json").write_text("")
    (tmp_path / "d.csv").write_text("AuthorID,Author,Date,Content")
    found = await read(tmp_path)
    assert found.texts("general") == ["1", "2"]
    named = [found.named(item) for item in ("json_torn", "json_unknown", "export_not_json")]
    assert named == [["a.json"], ["b.json", "c.json"], ["d.csv"]]


@pytest.mark.parametrize("first", ["messages", "messageCount", "exportedAt", "channel"])
async def test_the_order_of_keys_does_not_matter(tmp_path: Path, first: str) -> None:
    path = write_channel(tmp_path / "a.json", GENERAL, numbered(*range(20)))
    whole, data = await read(tmp_path), json.loads(path.read_text())
    path.write_text(json.dumps({first: None, "messages": None} | data, indent="\t"))
    found = await read(tmp_path)
    assert detect_export_format(ImportArchive(tmp_path)) == "dce"
    assert (found.survey, found.messages) == (whole.survey, whole.messages)


async def test_a_file_that_vanishes_stops_the_import(tmp_path: Path) -> None:
    path = write_channel(tmp_path / "a.json", GENERAL, numbered(1))
    source = DceSource(ImportArchive(tmp_path))
    await source.get_guild()
    path.unlink()
    with pytest.raises(ImportSourceError, match="export_changed"):
        await anext(source.iter_messages(GENERAL_ID, 0))


async def test_the_oldest_format_is_read(tmp_path: Path) -> None:
    old = {
        "guild": {"id": str(GUILD_ID), "name": "Old Home"},
        "channel": {
            "id": str(GENERAL_ID),
            "type": "GuildTextChat",
            "category": "Talk",
            "name": "é",
        },
        "messages": [
            {"id": str(id_at(1)), "content": "grüß", "author": {"id": "7", "name": "dora"}}
            | {"reactions": [{"emoji": {"id": None, "name": "x"}, "count": 2}]}
        ],
    }
    (tmp_path / "a.json").write_bytes(json.dumps(old, ensure_ascii=False).encode("cp1252"))
    found = await read(tmp_path)
    assert found.texts("\ufffd") == ["gr\ufffd\ufffd"]
    assert found.channel("\ufffd").parent_id == found.channel("Talk").id
    assert found.named("json_encoding_guessed") == ["a.json"]


async def test_saved_files_are_found_and_all_others_are_counted(tmp_path: Path) -> None:
    folder = tmp_path / "export"
    path = save_media(folder, "cat.png", b"cat")
    outside = tmp_path / "key-0123456789abcdef.png"
    outside.write_bytes(b"secret")
    posted = write_channel(tmp_path / "posted", channel(RULES_ID, "forged"), numbered(9))
    save_media(folder, "posted.json", posted.read_bytes())
    there = [path, path.replace("/", "\\"), f"D:\\media\\{path[19:]}", f"/home/ann/old/{path}"]
    missing = [str(outside), f"../{outside.name}", "https://cdn.example/a.png?ex=1"]
    files = [attachment(n, url) for n, url in enumerate(there + missing, 1)]
    write_channel(folder / "a.json", GENERAL, [message(id_at(1), ANN, "", attachments=files)])
    found = await read(folder)
    assert [attachment.url for attachment in found.of("general")[0].attachments] == [path] * 4 + [
        None
    ] * 3
    assert (found.losses["file_not_in_export"], found.losses["dce_files_not_saved"]) == (2, 1)
    assert (found.survey.file_bytes, [*found.survey.messages]) == (12, [GENERAL_ID])
    source = DceSource(ImportArchive(folder))
    assert [item async for item in source.read_file(path, 3)] == [b"cat"]
    for url in missing:
        with pytest.raises(FileUnavailableError):
            await anext(source.read_file(url, 99))


async def test_plain_names_become_mentions_if_they_are_unambiguous(tmp_path: Path) -> None:
    party = emoji("party", PARTY_ID, save_media(tmp_path, "party.png", b"png"))
    twins = [user(5, "eve", "Twin"), user(6, "fay", "Twin")]
    texts = {
        "@Ann the Keeper, @Bob: #rules!": f"<@{user_id(1)}>, <@{user_id(2)}>: <#{RULES_ID}>!",
        "@Keepers :party::party:": f"<@&{KEEPERS['id']}> " + f"<:party:{PARTY_ID}>" * 2,
        "`@Bob` @Bobby a@Bob #rules-2 https://example.org/#rules @everyone": None,
        "@Twin #deleted-channel @Unknown": None,
    }
    extra = {"mentions": [ANN, BOB, *twins], "inlineEmojis": [party]}
    reported = [message(id_at(n), ANN, text, **extra) for n, text in enumerate(texts)]
    write_channel(tmp_path / "a.json", GENERAL, reported)
    raw = [message(id_at(9), ANN, f"<@{user_id(2)}> typed #rules", mentions=[BOB])]
    write_channel(tmp_path / "b.json", channel(RULES_ID, "rules"), raw)
    found = await read(tmp_path)
    assert found.texts("general") == [after or before for before, after in texts.items()]
    assert found.of("general")[1].mention_roles == [int(KEEPERS["id"])]
    assert found.texts("rules") == [raw[0]["content"]]
    assert found.losses["dce_mentions_plain"] == 3
    assert [emoji.id for emoji in found.survey.guild.emojis] == [PARTY_ID]


async def test_threads_get_their_channels_also_without_a_file(tmp_path: Path) -> None:
    write_channel(tmp_path / "general.json", GENERAL, numbered(1))
    for minute, name, type, parent, first in (
        (1, "aside", "GuildPublicThread", (GENERAL_ID, "general"), 1),
        (3, "post", "GuildPublicThread", (GUILD_ID + 220, "questions"), 3),
        (5, "secret", "GuildPrivateThread", (RULES_ID, "staff"), 6),
    ):
        reported = numbered(first, first + 1, author=BOB)
        write_channel(
            tmp_path / f"{name}.json", channel(id_at(minute), name, type, parent), reported
        )
    found = await read(tmp_path)
    assert [found.channel(name).type for name in ("questions", "staff", "secret")] == [15, 0, 12]
    assert (found.texts("aside"), found.texts("post")) == (["", "2"], ["3", "4"])
    assert found.channel("secret").member_ids == [user_id(2)]
    assert found.named("dce_channel_missing") == ["staff"]


async def test_webhooks_commands_notices_and_forwards_keep_their_meaning(tmp_path: Path) -> None:
    hook, bot = user(9, "News", isBot=True), user(8, "Pinger", isBot=True, discriminator="0042")
    picture = {
        "url": save_media(tmp_path, "i.png", b"png"),
        "canonicalUrl": "https://example.org/i",
    }
    up = {"emoji": emoji("👍"), "count": 3, "users": [BOB]}
    reported = [
        (hook, "a", "Default", {"embeds": [{"color": "#5865F2", "image": picture}]}),
        (hook | {"name": "Weather"}, "b", "Default", {"reactions": [up]}),
        (bot, "pong", "20", {"interaction": {"id": "5", "name": "ping", "user": ANN}}),
        (ANN, "Joined the server.", "GuildMemberJoin", {}),
        (ANN, "", "Default", {"forwardedMessage": {"content": "said elsewhere"}}),
        (ANN, "", "Default", {}),
    ]
    messages = [message(id_at(n), *item[:3], **item[3]) for n, item in enumerate(reported)]
    write_channel(tmp_path / "a.json", GENERAL, messages)
    found = await read(tmp_path)
    news, weather, pong, joined, forward = found.of("general")
    assert [(e.author.username, e.webhook_id) for e in (news, weather, pong)] == [
        ("News", user_id(9)),
        ("Weather", user_id(9)),
        ("Pinger", None),
    ]
    image = {"url": "https://example.org/i", "file_url": picture["url"]}
    assert news.embeds == [{"color": 0x5865F2, "image": image}]
    assert (weather.reactions[0].count, len(weather.reactions[0].users)) == (3, 1)
    assert (pong.type, pong.interaction.name, joined.type, joined.content) == (20, "ping", 7, "")
    assert forward.message_snapshots[0]["message"]["content"] == "said elsewhere"
    assert found.losses["dce_messages_empty"] == 1


async def test_direct_messages_and_other_communities_stay_out(tmp_path: Path) -> None:
    direct = channel(7, "bob", "DirectTextChat", None)
    write_channel(tmp_path / "a.json", direct, numbered(1), guild={"id": "0", "name": "Direct"})
    with pytest.raises(ImportSourceError, match="export_is_direct_messages"):
        await read(tmp_path)
    write_channel(tmp_path / "b.json", GENERAL, numbered(2, 3))
    write_channel(tmp_path / "c.json", channel(8, "x"), numbered(4), guild={"id": "5", "name": "B"})
    found = await read(tmp_path)
    assert (found.survey.messages, found.losses["direct_messages_left_out"]) == ({GENERAL_ID: 2}, 1)
    assert found.named("export_has_other_community") == ["B (5)"]
    assert (await read(tmp_path, 5)).survey.messages == {8: 1}


@pytest.mark.slow
async def test_a_large_channel_needs_little_memory(tmp_path: Path) -> None:
    counts = write_export(tmp_path, size(20_000, 60_000), 1)
    files = [Path(folder, name) for folder, _, names in os.walk(tmp_path) for name in names]
    assert max(file.stat().st_size for file in files) > 8 << 20
    tracemalloc.start()
    try:
        assert (await DceSource(ImportArchive(tmp_path)).survey()).messages == counts
        assert tracemalloc.get_traced_memory()[1] < 8 << 20
    finally:
        tracemalloc.stop()


async def test_previews_and_old_replies_get_their_types(tmp_path: Path) -> None:
    url = "https://example.org/a"
    wide = {"url": url, "width": 800, "height": 400}
    embeds = {
        "image": {"thumbnail": wide},
        "gifv": {"thumbnail": wide, "video": wide},
        "video": {"title": "A", "video": wide},
        "article": {"title": "A", "thumbnail": wide},
        "link": {"title": "A"},
        None: {"title": "A", "footer": {"text": "B"}},
    }
    extra = {"embeds": [embed | {"url": url} for embed in embeds.values()]}
    reported = message(id_at(2), ANN, url, reference={"messageId": str(id_at(1))}, **extra)
    write_channel(tmp_path / "general.json", GENERAL, [reported])
    [found] = (await read(tmp_path)).of("general")
    assert (found.type, [item.get("type") for item in found.embeds]) == (19, [*embeds])


async def test_a_start_that_only_its_thread_has_goes_to_the_channel(tmp_path: Path) -> None:
    write_channel(tmp_path / "general.json", GENERAL, numbered(5))
    thread = channel(id_at(1), "aside", "GuildPublicThread", (GENERAL_ID, "general"))
    write_channel(tmp_path / "aside.json", thread, numbered(1, 2))
    found = await read(tmp_path)
    assert found.texts("general") == ["1", "5"]
    assert [item.type for item in found.of("aside")] == [21, 0]


@pytest.mark.parametrize(
    "part",
    [
        {"components": [{"type": "ActionRow"}]},
        {"poll": {"question": "Lunch?"}},
        {"forwardedMessage": {"content": "a", "components": [{"type": "ActionRow"}]}},
    ],
)
async def test_the_check_names_the_channel_of_each_lost_part(tmp_path: Path, part: Any) -> None:
    messages = [message(id_at(1), ANN, "a", components=[]), message(id_at(2), ANN, "b", **part)]
    write_channel(tmp_path / "general.json", GENERAL, messages)
    found = await read(tmp_path)
    assert found.named("message_parts_left_out") == ["general"]
    assert found.losses["message_parts_left_out"] == 1
