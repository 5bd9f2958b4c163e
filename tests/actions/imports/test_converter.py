"""Import conversion stores only safe values, whatever the source sends."""

import random
from typing import Any

import msgspec
from msgspec.structs import replace

from hearth.actions.messages.consumers import attachments
from hearth.core.ids import MAX_ID
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignChannel,
    ForeignEmoji,
    ForeignMessage,
    ForeignOverwrite,
    ForeignReaction,
    ForeignReference,
    ForeignRole,
    ForeignSticker,
    ForeignUser,
)
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.messages.limits import ContentLimits
from hearth.core.permissions import ALL_PERMISSIONS, P
from tests.support.actions.app import ANN, BOB, GUILD, HIDDEN, MODS, TEXT
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.converter import eve, losses, read, run_import
from tests.support.actions.fake_source import NEWS, OLD, ROLE, TALK, THREAD, channel, old_id
from tests.support.actions.import_runs import ImportEnv, move, single_process
from tests.support.samples.components import (
    V2,
    button,
    collapsible,
    container,
    menu_item,
    overflow_menu,
    row,
    section,
    thumbnail,
)
from tests.support.samples.images import data_uri, still

assert move


async def test_a_structure_is_cut_to_fit_and_fails_closed(move: ImportEnv) -> None:
    old, received = move.old, move.old.community
    old.said.clear()
    low, category = OLD + 1000, OLD + 50
    received.roles[1] = ForeignRole(
        id=ROLE, name="a\0\ud800" * 50, position=999, permissions=1 << 70 | 8
    )
    received.roles += [ForeignRole(id=low + n, name="r", position=n, color=-1) for n in range(249)]
    received.roles += [ForeignRole(id=id, name="bad") for id in (ROLE, -1, MAX_ID, 1 << 80)]
    rules = [ForeignOverwrite(id=low, type=0, deny=P.VIEW_CHANNEL)]
    received.channels += [
        ForeignChannel(id=category, type=4, name="\u202e", parent_id=category, position=-4),
        replace(channel(OLD + 51, "Not For All"), permission_overwrites=rules, topic="t" * 2000),
        ForeignChannel(id=OLD + 52, type=14, name="directory"),
        *(replace(channel(OLD + 2000 + n, "c"), parent_id=category) for n in range(497)),
    ]
    old.side += [
        ForeignChannel(id=OLD + 60, type=11, name="in a thread", parent_id=THREAD),
        ForeignChannel(id=OLD + 61, type=11, name="in another guild", parent_id=TEXT),
        ForeignChannel(id=TALK, type=11, name="as its channel", parent_id=TALK),
    ]
    old.files = {"png": still(), "torn": b"no picture"}
    for leader in move.app.leaders:
        leader.settings.limits = ContentLimits(emojis=50)
    received.emojis = [ForeignEmoji(id=OLD + 3000 + n, name="é", url="png") for n in range(52)]
    received.emojis += [ForeignEmoji(id=OLD + 70, name="torn", url="torn")]
    received.stickers = [ForeignSticker(id=OLD + 71, name="lottie", format_type=3, url="png")]
    foreseen = losses((await move.check())["check"])
    lost = await run_import(move)
    expected = {
        "too_many_roles": 1,
        "id_invalid": 3,
        "id_repeated": 1,
        "permission_unknown": 1,
        "text_cut": 2,
        "too_many_channels": 1,
        "channel_type_unknown": 1,
        "channel_without_category": 447,
    }
    assert {key: lost.get(key) for key in expected} == expected
    assert {key: foreseen.get(key) for key in expected} == expected
    assert (lost["thread_without_channel"], lost["picture_unusable"]) == (2, 2)
    snapshot = (await move.app.entry.load_aggregate(OLD)).snapshot
    assert snapshot is not None
    assert (len(snapshot.roles), len(snapshot.channels)) == (250, 500)
    top = snapshot.roles[ROLE]
    assert (top.position, top.permissions & ~ALL_PERMISSIONS, top.name[:4]) == (249, 0, "a \ufffda")
    for hidden in (snapshot.channels[category], snapshot.channels[OLD + 51]):
        assert [(overwrite.id, overwrite.deny) for overwrite in hidden.overwrites] == [
            (OLD, P.VIEW_CHANNEL)
        ]
    assert (snapshot.channels[TALK].type, snapshot.channels[OLD + 51].name) == (0, "not-for-all")
    assert [item.available for item in snapshot.emojis.values()] == [True] * 50 + [False] * 2


@single_process
async def test_nothing_reaches_into_another_community(move: ImportEnv) -> None:
    app, old, directory = move.app, move.old, move.runtime.metadata
    body = {"name": "ours", "image": data_uri(still())}
    emoji = int((await app.call("create_guild_emoji", ANN, body, guild_id=GUILD))["id"])
    files = [await uploaded_file(app)]
    secret = await app.call(
        "create_message", ANN, {"content": "Secret"}, uploads=files, channel_id=HIDDEN
    )
    await attachments.step(move.runtime)
    file_id, guild = int(secret["attachments"][0]["id"]), await directory.guild(GUILD)
    stored = await directory.file(file_id), await directory.asset(f"emojis/{emoji}")
    old.files = {"a": b"theirs", "png": still(width=7)}
    old.community.roles.append(ForeignRole(id=MODS, name="theirs", permissions=8))
    old.community.channels.append(channel(HIDDEN, "theirs"))
    old.community.emojis = [ForeignEmoji(id=emoji, name="theirs", url="png")]
    old.community.system_channel_id = TEXT
    old.side += [
        ForeignChannel(id=TEXT, type=11, name="theirs", parent_id=TALK),
        ForeignChannel(id=old_id(0), type=12, name="private", parent_id=NEWS),
    ]
    points = ForeignReference(message_id=int(secret["id"]), channel_id=HIDDEN, guild_id=GUILD)
    for number, kind in enumerate((0, 19, 21, 20, 7, 6, 46)):
        old.say(NEWS, [100 + number], type=kind, message_reference=points, flags=-1)
    old.say(THREAD, [120], type=21, message_reference=points)
    old.say(NEWS, [0], id=old_id(0), content="Starts no public thread", flags=1 << 5)
    old.said[TALK] = []
    old.say(TALK, [130, 131], attachments=[ForeignAttachment(id=file_id, filename="a", url="a")])
    posing = ForeignUser(id=BOB, username="bob", avatar_url="png")
    old.say(TALK, [132], webhook_id=BOB, author=posing, content=f"<@{ANN}>")
    assert (await run_import(move))["id_taken"] == 4
    assert await directory.guild(GUILD) == guild
    assert (await directory.file(file_id), await directory.asset(f"emojis/{emoji}")) == stored
    shown = msgspec.json.encode([await read(move, NEWS), await read(move, THREAD)])
    assert [text in shown for text in (b"Secret", b"private", b"word101")] == [0, 0, 1]
    one, other, hooked = await read(move, TALK)
    assert len({one["attachments"][0]["id"], other["attachments"][0]["id"], str(file_id)}) == 3
    author = hooked["author"]
    assert (author["username"], author["id"] == str(BOB)) == ("bob", False)
    assert await directory.asset(f"avatars/{author['id']}/{author['avatar']}")
    assert hooked["content"] != f"<@{ANN}>"


@single_process
async def test_messages_keep_what_fits_and_name_the_rest(move: ImportEnv) -> None:
    old = move.old
    move.runtime.settings.media = MediaLimits(file_bytes=6000, denied=(".exe",))
    old.files = {"png": still(), "large": bytes(7000), "text": b"text"}
    old.said.clear()
    names = {"a.png": "png", "b.exe": "text", "c": "large", "d": None}
    files = [ForeignAttachment(id=0, filename=name, url=url) for name, url in names.items()]
    files += [ForeignAttachment(id=0, filename="a.png", url=str(width)) for width in (2, 3)]
    old.files |= {str(width): still(width=width) for width in (2, 3)}
    old.say(TALK, [1], attachments=files)
    old.say(TALK, [2], content="\0\ud800" + "x" * 4500)
    image = {"url": "https://old.example/p.png?ex=1", "file_url": "png"}
    embed = {"title": "T" * 300, "url": "javascript:alert(1)", "image": image}
    old.say(TALK, [3], embeds=[embed], components=[row(button())])
    old.say(TALK, [4], content="", flags=1 << 15, components=[{"type": 99, "content": "Saved"}])
    stickers = [ForeignSticker(id=1, name="wave", url="png"), ForeignSticker(id=2, name="gone")]
    old.say(TALK, [5], content="", sticker_items=stickers)
    emojis = [ForeignEmoji(name="❤"), ForeignEmoji(name="123"), ForeignEmoji(id=5, name="old")]
    reactions = [ForeignReaction(emoji=item, count=3, users=[eve, eve]) for item in emojis]
    old.say(TALK, [6], reactions=reactions)
    answers = [{"answer_id": id, "poll_media": {"text": "a"}} for id in (7, 9)]
    results = {"answer_counts": [{"id": 9, "count": 4}], "voter_count": 4}
    poll = {"question": {"text": "?"}, "answers": answers, "results": results}
    poll |= {"allow_multiselect": True}
    old.say(TALK, [7], poll=poll, voters={9: [eve]})
    old.say(TALK, [8], poll=poll | {"expiry": "9000-01-01T00:00:00Z"}, voters={9: [eve]})
    old.say(TALK, [9], type=10, content="")
    old.say(TALK, [10], type=999)
    old.say(TALK, [11], content="")
    old.say(NEWS, range(20, 272), pinned=True)
    assert await run_import(move) == {
        "file_type_refused": 1,
        "file_too_large": 1,
        "file_not_in_source": 1,
        "message_cut": 1,
        "embed_unfit": 1,
        "components_invalid": 1,
        "sticker_as_name": 1,
        "reaction_unfit": 3,
        "reactions_without_user": 4,
        "votes_without_voter": 3,
        "message_type_unknown": 1,
        "message_empty": 1,
        "too_many_pins": 2,
    }
    filed, long, rich, saved, stuck, liked, over, running, boost = await read(move, TALK)
    assert [item["poll"]["results"]["voter_count"] for item in (over, running)] == [4, 1]
    assert [attachment["width"] for attachment in filed["attachments"]] == [40, 2, 3]
    assert filed["content"] == "word1\n[b.exe]\n[c]\n[d]"
    assert (long["content"][:3], len(long["content"])) == ("\ufffd\ufffdx", 4000)
    assert long["attachments"][0]["size"] == 4506
    (shown,) = rich["embeds"]
    assert (len(shown["title"]), "url" in shown, shown["image"]["width"]) == (256, False, 40)
    assert rich["components"][0]["components"][0]["disabled"]
    assert (saved["content"], saved["flags"]) == ("Saved", 0)
    assert (stuck["content"], stuck["attachments"][0]["filename"]) == ("[gone]", "wave.png")
    assert [(r["emoji"]["name"], r["count"]) for r in liked["reactions"]] == [("❤️", 1), ("old", 1)]
    for message, count in ((over, 4), (running, 1)):
        counts = message["poll"]["results"]["answer_counts"]
        assert counts == [{"id": 2, "count": count, "me_voted": False}]
    assert [item.message_id for item in await move.runtime.metadata.open_polls(5)] == [old_id(8)]
    assert boost["type"] == 8


@single_process
async def test_a_missing_file_always_shows_its_name(move: ImportEnv) -> None:
    old, text = move.old, {"type": 10, "content": "Layout"}
    old.said.clear()
    old.files = {"png": still()}
    gone = ForeignAttachment(id=0, filename="a\n# b.pdf", url="gone")
    kept = ForeignAttachment(id=0, filename=gone.filename, url="png")
    cases: list[tuple[dict[str, Any], str]] = [
        ({"content": ""}, ""),
        ({"content": "x" * 3988}, "x" * 3988),
        ({"content": "", "embeds": [{"title": "T"}]}, ""),
        ({"content": "", "attachments": [kept, gone]}, ""),
        ({"content": "", "attachments": [kept] * 11}, ""),
        ({"content": "", "components": [row(button())]}, ""),
        ({"content": "", "flags": 1 << 15, "components": [text | {"type": 99}]}, "Layout"),
    ]
    for number, (fields, _) in enumerate(cases):
        old.say(TALK, [number], **{"attachments": [gone]} | fields)
    old.say(NEWS, [20], content="", flags=1 << 15, components=[text], attachments=[gone])
    snapshot = {"content": "Look", "attachments": [{"id": 0, "filename": "c.pdf"}]}
    old.say(NEWS, [21], content="", message_snapshots=[{"message": snapshot}])
    old.say(NEWS, [22], content="", attachments=[replace(gone, filename="SPOILER_d")] * 500)
    old.say(NEWS, [23], content="x" * 3989, attachments=[gone])
    await run_import(move)
    expected = [f"{before}\n[a # b.pdf]".lstrip() for _, before in cases]
    assert [message["content"] for message in await read(move, TALK)] == expected
    layout, forward, many, full = await read(move, NEWS)
    assert (full["content"], full["embeds"][0]["description"]) == ("x" * 3989, "[a # b.pdf]")
    assert [part["content"] for part in layout["components"]] == ["Layout", "[a # b.pdf]"]
    assert forward["message_snapshots"][0]["message"]["content"] == "Look\n[c.pdf]"
    assert len(many["content"]) <= 4000
    assert {(line[:3], line[-3:]) for line in many["content"].split("\n")} == {("||[", "]||")}


@single_process
async def test_the_deepest_layout_is_imported(move: ImportEnv) -> None:
    old = move.old
    old.said.clear()
    old.files = {"png": still()}
    image = {"url": "https://old.example/p.png", "file_url": "png"}
    menu = overflow_menu(menu_item(emoji={"name": "🔥"}))
    faq = collapsible(section(thumbnail("", media=image, size=4)), row(menu), expanded=True)
    old.say(TALK, [1], content="", flags=V2, components=[container(faq)])
    unknown = collapsible({"type": 99, "content": "Be kind."}, label="Rules")
    old.say(TALK, [2], content="", flags=V2, components=[unknown])
    assert await run_import(move) == {"components_invalid": 1}
    # Discord's OpenAPI document doesn't describe the fields of a collapsible in a response.
    flattened, kept = await move.app.call("list_messages", move.owner, channel_id=TALK)
    (item,) = kept["components"][0]["components"][0]["items"]
    picture = item["components"][0]["accessory"]
    assert (item["label"], item["expanded"], picture["size"]) == ("More", True, 4)
    assert picture["media"]["attachment_id"]
    (action,) = item["components"][1]["components"][0]["groups"][0]["components"]
    assert (action["emoji"], action["disabled"]) == ({"name": "🔥"}, True)
    assert flattened["content"] == "**Rules**\n\nBe kind."


_KEYS = [
    "type",
    "id",
    "url",
    "file_url",
    "icon_url",
    "title",
    "description",
    "color",
    "timestamp",
    "fields",
    "name",
    "value",
    "author",
    "footer",
    "image",
    "video",
    "provider",
    "components",
    "content",
    "items",
    "media",
    "file",
    "style",
    "label",
    "custom_id",
    "emoji",
    "question",
    "text",
    "answers",
    "answer_id",
    "poll_media",
    "results",
    "answer_counts",
    "count",
    "expiry",
    "message",
    "attachments",
    "embeds",
    "mentions",
    "flags",
    "edited_timestamp",
    "sticker_items",
    "options",
]
_VALUES = (
    *(None, True, -1, 0, 1, 2, 10, 17, 1 << 70, 1.5, float("nan")),
    *("", "\0", "\ud800", "x" * 5000, "attachment://", "https://a.example", "0001-01-01", "9" * 30),
)


def garbage(dice: random.Random, depth: int = 3) -> dict[str, Any]:
    def value() -> Any:
        kind = dice.randrange(4) if depth else 0
        if kind < 2:
            return dice.choice(_VALUES)
        return garbage(dice, depth - 1) if kind == 2 else [garbage(dice, depth - 1)]

    return {key: value() for key in dice.sample(_KEYS, dice.randrange(2 + 6 * depth))}


@single_process
async def test_garbage_never_stops_an_import_or_a_reader(move: ImportEnv) -> None:
    rng = random.Random(19)
    numbers, texts = [-1, 0, 5, 1 << 70], [value for value in _VALUES if isinstance(value, str)]

    def user() -> ForeignUser:
        return ForeignUser(id=rng.choice(numbers), username=rng.choice(texts))

    def message(number: int) -> ForeignMessage:
        emoji = ForeignEmoji(id=rng.choice(numbers), name=rng.choice(texts))
        poll = {"question": {"text": "?"}, "answers": [{"poll_media": garbage(rng)}]}
        parts: dict[str, Any] = {
            "type": rng.randrange(25),
            "flags": rng.choice(numbers),
            "webhook_id": rng.choice(numbers),
            "edited_timestamp": rng.choice(texts),
            "mentions": [user()],
            "mention_roles": numbers,
            "attachments": [ForeignAttachment(id=-1, filename=rng.choice(texts), url="a")],
            "sticker_items": [ForeignSticker(id=rng.choice(numbers), name=rng.choice(texts))],
            "reactions": [ForeignReaction(emoji=emoji, count=rng.choice(numbers), users=[user()])],
            "message_reference": ForeignReference(message_id=rng.choice(numbers), channel_id=None),
            "embeds": [garbage(rng)],
            "components": [garbage(rng)],
            "message_snapshots": [{"message": garbage(rng, 1)}],
            "poll": garbage(rng) | rng.choice([poll, {}]),
        }
        some = dict(rng.sample(list(parts.items()), 5))
        return ForeignMessage(id=old_id(number), author=user(), content=rng.choice(texts), **some)

    move.old.files["a"] = b"a"
    move.old.said = {id: [message(id % 10 * 100 + n) for n in range(100)] for id in (TALK, NEWS)}
    await run_import(move)
    assert len(await read(move, TALK)) + len(await read(move, NEWS)) > 100
