"""Links to this server's files outlast their signatures, and never widen access."""

import asyncio
import json
import re

import msgspec
import pytest
from msgspec.structs import replace

from hearth.actions.messages.files.assets import as_chunks
from hearth.actions.messages.files.local_links import names_local_object
from hearth.core.errors import ApiError
from hearth.core.messages.files.cdn_urls import SIGNED_URL, parse_file_link
from hearth.core.messages.models import Message, MessageFields, MessageFlag, MessageReference
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, GUILD, HIDDEN, TEXT
from tests.support.actions.attachments import (
    announce_upload,
    follow,
    post,
    put_upload,
    uploaded_file,
)
from tests.support.actions.interactions import BOT, play  # noqa: F401
from tests.support.actions.webhooks import Hook
from tests.support.samples.images import data_uri, still

TWO_DAYS_S = 2 * 86400
LOCAL = "http://localhost/cdn"
BASES = [
    LOCAL,
    "https://former.example/media",
    "https://cdn.discordapp.com",
    "https://media.discordapp.net",
]


def embed(**fields):
    return {"embeds": [{"title": "t", **fields}]}


def layout(component):
    return {"flags": 1 << 15, "components": [{"type": 17, "components": [component]}]}


def media_bodies(url):
    text, media = {"type": 10, "content": "t"}, {"media": {"url": url}}
    return {
        "EmbedMedia.url": embed(image={"url": url}),
        "thumbnail": embed(thumbnail={"url": url}),
        "EmbedAuthor.icon_url": embed(author={"name": "n", "icon_url": url}),
        "EmbedFooter.icon_url": embed(footer={"text": "n", "icon_url": url}),
        "UnfurledMedia.url": layout({"type": 12, "items": [media]}),
        "accessory": layout({"type": 9, "components": [text], "accessory": {"type": 11, **media}}),
    }


def all_bodies(url):
    button = {"type": 2, "style": 5, "label": "l", "url": url}
    menu = {"type": 25, "groups": [{"components": [button | {"type": 26, "style": 3}]}]}
    return media_bodies(url) | {
        "video": embed(video={"url": url}),
        "content": {"content": f"See <{url}>."},
        "Embed.url": embed(url=url),
        "EmbedAuthor.url": embed(author={"name": "n", "url": url}),
        "description": embed(description=f"__{url}__"),
        "field": embed(fields=[{"name": "n", "value": f"[file]({url})"}]),
        "Button.url": layout({"type": 1, "components": [button]}),
        "MenuActionItem.url": layout({"type": 1, "components": [menu]}),
        "text": layout({"type": 10, "content": url}),
    }


async def send(app, who, body, channel=TEXT, **more):
    app.clock.seconds += 2
    return await app.call("create_message", who, body, channel_id=channel, **more)


async def upload(app, channel=HIDDEN, name="a.png", who=ANN):
    file = await uploaded_file(
        app, data=still(), filename=name, content_type="image/png", width=40, height=20
    )
    return (await send(app, who, {}, channel, uploads=[file]))["attachments"][0]["url"]


async def read(app, message):
    app.clock.seconds += 2
    return await app.call("get_message", BOB, channel_id=TEXT, message_id=int(message["id"]))


async def refresh(app, who, url):
    reply = await app.call("refresh_attachment_urls", who, {"attachment_urls": [url]})
    return reply["refreshed_urls"][0]["refreshed"]


def opens(app, payload):
    """Return whether a payload has an attachment URL that works now."""
    key, now = app.leader.settings.key, app.leader.wall_ms()
    urls = SIGNED_URL.findall(json.dumps(payload))
    return any(url.startswith(LOCAL) and parse_file_link(url).is_valid(key, now) for url in urls)


def test_the_table_has_every_url_field_of_a_message():
    types = msgspec.json.schema(MessageFields)["$defs"]
    fields = {
        f"{name}.{field}"
        for name, type in types.items()
        for field in type.get("properties", ())
        if "url" in field
    }
    assert fields == {name for name in all_bodies("") if "." in name}


@pytest.mark.usefixtures("play")
async def test_a_relayed_link_stays_valid_in_every_field(app):
    url = await upload(app, name="карта (1).png")
    assert opens(app, (await send(app, BOT, {"content": url}))["embeds"][0]["thumbnail"])
    sent = {
        (base, name): await send(app, BOT, body)
        for base in BASES
        for name, body in all_bodies(url.replace(LOCAL, base) + "&").items()
    }
    app.clock.seconds += TWO_DAYS_S
    assert [key for key, message in sent.items() if not opens(app, await read(app, message))] == []


@pytest.mark.usefixtures("play")
async def test_bare_forged_and_expired_links_give_nothing_without_access(app):
    expired, old = await upload(app), await send(app, BOT, {"content": "old"})
    app.take_events()
    hook = await Hook.make(app)
    app.clock.seconds += TWO_DAYS_S
    for url in (expired, expired.partition("?")[0], re.sub(r"ex=\w+", "ex=ffffffff", expired)):
        for name, body in all_bodies(url).items():
            assert not opens(app, await read(app, await send(app, BOT, body))), name
        body = embed(image={"url": url})
        assert not opens(
            app,
            await app.call("update_message", BOT, body, channel_id=TEXT, message_id=int(old["id"])),
        )
        assert not opens(app, await send(app, BOB, body | {"content": url}))
        assert await refresh(app, BOB, url) is None
        app.take_events()
        posted = await hook.post(url, avatar_url=url, **body)
        assert (opens(app, posted), posted["author"]["avatar"]) == (False, None)


@pytest.mark.usefixtures("play")
async def test_an_image_needs_no_signature_if_the_sender_can_see_it(app):
    bare = (await upload(app, TEXT)).partition("?")[0]
    for name, body in media_bodies(bare).items():
        assert opens(app, await send(app, BOT, body)), name
    assert not opens(app, await send(app, BOT, embed(description=bare)))
    assert not opens(
        app, await send(app, BOT, embed(image={"url": bare.replace("a.png", "guess")}))
    )
    others = (await upload(app, TEXT, who=BOB)).partition("?")[0]
    app.take_events()
    hook = await Hook.make(app)
    posted = await hook.post(avatar_url=bare, **embed(image={"url": bare}))
    assert opens(app, posted)
    assert posted["author"]["avatar"]
    assert not opens(app, await hook.post(**embed(image={"url": others})))


async def test_edits_replies_forwards_and_events_keep_a_shared_file(app, play):  # noqa: F811
    body = embed(image={"url": await upload(app)})
    message = await play.say(await play.run(), **body)
    app.clock.seconds += TWO_DAYS_S
    for type in (0, 1):
        await play.events()
        reference = {"type": type, "message_id": message["id"]}
        assert opens(
            app,
            await send(app, BOB, {"content": "" if type else "re", "message_reference": reference}),
        )
        assert opens(app, await play.events())
    for edit in ({"content": "new"}, body):
        await app.call("update_message", BOT, edit, channel_id=TEXT, message_id=int(message["id"]))
        app.clock.seconds += TWO_DAYS_S
        assert opens(app, await read(app, message))


async def test_stored_and_published_messages_are_renewed_but_backdated_ones_are_not(app):
    embeds = json.dumps(embed(image={"url": await upload(app)})["embeds"]).encode()
    runtime = app.leader
    stored = Message(
        id=runtime.make_id(), channel_id=TEXT, author_id=BOB, type=0, content="", embeds=embeds
    )
    app.clock.seconds += TWO_DAYS_S
    late = replace(stored, id=runtime.make_id())
    published = replace(
        late, flags=MessageFlag.IS_CROSSPOST, reference=MessageReference(TEXT, stored.id)
    )
    imported = runtime.link_signer().strip_expired(stored)
    filled = runtime.link_signer().carry_over(replace(stored, embeds=None), stored, by_bot=True)
    messages = stored, published, late, imported, filled
    results = [opens(app, json.loads(runtime.renew_links(item).embeds)) for item in messages]
    assert results == [True, True, False, False, False]


async def test_a_pasted_link_works_only_for_readers_with_access(app):
    private, public = await upload(app), await upload(app, TEXT)
    await follow(app)
    hidden, shown = [await send(app, ANN, {"content": url}) for url in (private, public)]
    app.clock.seconds += TWO_DAYS_S
    assert not opens(app, await read(app, hidden))
    assert opens(app, await refresh(app, ANN, hidden["embeds"][0]["thumbnail"]["url"]))
    (preview,) = (await read(app, shown))["embeds"]
    assert (preview["type"], preview["url"], preview["thumbnail"]["width"]) == ("image", public, 40)
    assert opens(app, preview["thumbnail"])
    assert opens(app, await refresh(app, BOB, public.replace(LOCAL, BASES[2])))

    file = await app.leader.metadata.file(parse_file_link(public).id)
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=file.message_id)
    assert await refresh(app, BOB, preview["thumbnail"]["url"]) is None
    assert (await read(app, shown))["attachments"] == []


async def test_previews_obey_spoilers_brackets_age_gates_and_permissions(app):
    await app.call("update_channel", ANN, {"nsfw": True}, channel_id=HIDDEN)
    url = await upload(app, TEXT)
    for text in (f"<{url}>", await upload(app, TEXT, "SPOILER_a.png"), await upload(app)):
        assert (await send(app, BOB, {"content": text}))["embeds"] == []
    denied = {"type": 0, "deny": int(P.EMBED_LINKS)}
    await app.call(
        "set_channel_permission_overwrite", ANN, denied, channel_id=TEXT, overwrite_id=GUILD
    )
    assert (await send(app, BOB, {"content": url}))["embeds"] == []


@pytest.mark.usefixtures("play")
async def test_local_objects_are_found_under_discords_hosts(app):
    hook, image = await Hook.make(app), data_uri(still())
    icon = (await app.call("update_guild", ANN, {"icon": image}, guild_id=GUILD))["icon"]
    emoji = await app.call(
        "create_guild_emoji", ANN, {"name": "blob", "image": image}, guild_id=GUILD
    )
    for path in (
        f"icons/{GUILD}/{icon}.png?size=64",
        f"emojis/{emoji['id']}",
        "embed/avatars/1.png",
    ):
        url = f"https://cdn.discordapp.com/{path}"
        for name, body in media_bodies(url).items():
            assert f"{LOCAL}/{path}" in json.dumps(await send(app, BOT, body)), name
        assert await refresh(app, BOB, url) == f"{LOCAL}/{path}"
        app.take_events()
        assert (await hook.post(avatar_url=url))["author"]["avatar"]
    foreign = {"url": "https://cdn.discordapp.com/emojis/5.png"}
    assert (await send(app, BOT, embed(image=foreign)))["embeds"][0]["image"] == foreign
    code = (await app.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    assert await names_local_object(app.leader, f"https://discord.gg/{code}")
    assert not await names_local_object(app.leader, "https://discord.gg/elsewhere")


async def test_simultaneous_messages_cannot_use_the_same_upload(app):
    name = await announce_upload(app)
    await put_upload(app.entry, name, as_chunks(b"hello"))
    posts = [post(app, attachments=[{"uploaded_filename": name}]) for _ in range(4)]
    results = await asyncio.gather(*posts, return_exceptions=True)
    assert [item.error.code for item in results if isinstance(item, ApiError)] == [50035] * 3
