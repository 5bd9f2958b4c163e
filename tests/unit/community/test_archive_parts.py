"""Every field of a stored message has a rule for the public archive, and pages follow it."""

from typing import get_args

import msgspec
import pytest
from msgspec import inspect

from hearth.core.bots.components.forms import Components
from hearth.core.community.archive import views
from hearth.core.community.archive.parts import own_files, own_parts, redact
from hearth.core.messages.embeds import EmbedObject
from hearth.core.messages.expressions.stickers import StickerItem
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.forwards import Forward
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.polls.models import Poll, PollAnswer
from tests.support.actions.archive import PAGES
from tests.support.html_page import HtmlPage
from tests.support.samples.components import collapsible

SHOWN = {
    "Message": "id author_id content edited_at_ms embeds reference attachments stickers components"
    " via poll own_time_ms page character",
    "SharedPage": "editor_id",
    "MessageReference": "channel_id message_id",
    "WebhookOrigin": "name",
    "PostedCharacter": "name",
    "Attachment": "id filename size blob content_type width height description title",
    "StickerItem": "name",
    "Poll": "question answers",
    "PollAnswer": "text emoji_name emoji_id",
    "EmbedObject": "title description url image thumbnail video fields",
    "EmbedFieldObject": "name value",
    "EmbedMediaObject": "url",
    "Container": "components spoiler",
    "Collapsible": "items",
    "CollapsibleItem": "label description components",
    "SectionComponent": "components accessory",
    "TextDisplay": "content",
    "Thumbnail": "media description spoiler",
    "MediaGallery": "items",
    "GalleryItem": "media description spoiler",
    "FileDisplay": "file spoiler",
    "UnfurledMedia": "url",
}
"""The fields that reach a page. Each text among them has a case in `TEXTS`."""

OMITTED = {
    "Message": "channel_id type flags tts mention_everyone mentions mention_roles call interaction"
    " forward moves public bridge keeps_unread roll roll_number ciphertext",
    "SharedPage": "id role_ids version_id editor_ids widened_id",
    "MessageReference": "guild_id type",
    "PostedCharacter": "id avatar",
    "WebhookOrigin": "webhook_id application_id avatar creator_id is_greeting",
    "Attachment": "placeholder duration_ms animated waveform",
    "StickerItem": "id format_type",
    "Poll": "ends_at_ms multiselect counts result_id voter_count",
    "PollAnswer": "animated",
    "EmbedObject": "type color timestamp author footer provider",
    "EmbedFieldObject": "inline",
    "EmbedMediaObject": "proxy_url width height content_type placeholder placeholder_version"
    " description flags",
    "Container": "id accent_color",
    "CollapsibleItem": "expanded",
    "Thumbnail": "id size",
    **dict.fromkeys(
        ("Collapsible", "SectionComponent", "TextDisplay", "MediaGallery", "FileDisplay"), "id"
    ),
}
"""The fields that reach no page. Some of them decide whether others do."""

OMITTED_COMPONENTS = {"ActionRow", "Button", "OverflowMenu", "Separator"}


def test_every_field_has_a_rule():
    pending = [inspect.type_info(root) for root in (Message, EmbedObject, Components)]
    while pending:
        item = pending.pop()
        if not isinstance(item, inspect.StructType):
            inner = (getattr(item, name, None) for name in ("type", "item_type"))
            pending += [*filter(None, inner), *getattr(item, "types", ())]
        elif (name := item.cls.__name__) not in OMITTED_COMPONENTS:
            shown, omitted = (table.get(name, "").split() for table in (SHOWN, OMITTED))
            assert sorted(field.name for field in item.fields) == sorted(shown + omitted), (
                f"Decide in core/community/archive/parts.py what the archive shows of {name}."
            )
            pending += [field.type for field in item.fields if field.name in shown]


def image(**fields):
    base = {"id": 5, "filename": "a.png", "size": 1, "blob": b"", "content_type": "image/png"}
    return (Attachment(**base | fields),)


def embed(**fields):
    return {"embeds": msgspec.json.encode([fields])}


def components(*items):
    stored = msgspec.json.encode(items)
    return {"components": stored, "attachments": image(), "flags": MessageFlag.IS_COMPONENTS_V2}


def poll(question, answer):
    return {"poll": Poll(question=question, answers=(answer,), ends_at_ms=0)}


async def render(**fields):
    """Return the page of a post, and everything that has no spoilers: its head, card and feed."""
    base = {"id": 3, "channel_id": 3, "author_id": 1, "type": 0, "content": "", "public": True}
    message = Message(**base | fields)
    parts = [msgspec.structs.replace(part, text=redact(part.text)) for part in own_parts(message)]
    first = views.ArchiveMessage(
        id=3, author="Ann", is_bot=False, text="", names={}, files=own_files(message),
        edited_at_ms=None, reply_to=None, parts=parts,
    )  # fmt: skip
    channel = views.ArchiveChannel(
        id=2, name="news", topic="", is_forum=False, guild_id=1, guild_name="Den", locale="en-US",
        invite_code=None,
    )  # fmt: skip
    post = views.ArchivePost(id=3, title="", tags=[], first=first)
    posts = views.ArchivePostList(channel=channel, posts=[post], next_before=None)
    page = views.ArchivePostPage(channel=channel, post=post, replies=[], hidden=0, next_after=None)
    html = await PAGES.post(page, 0)
    previews = html.partition("<body>")[0] + await PAGES.channel(posts, 0) + await PAGES.feed(posts)
    return HtmlPage(html), previews


MEDIA = {"url": "attachment://5"}
PROBE = "# 2*3*4 :tada: <@77> /attachments/1/2/a.png?hm=ab"
PLAIN = "# 2*3*4 :tada: <@0> /attachments/1/2/a.png"
EMOJIS = PLAIN.replace(":tada:", "🎉")
INLINE = "# 234 🎉 @member /attachments/1/2/a.png"
MARKDOWN = INLINE.removeprefix("# ")

TEXTS = {
    "content": ({"content": PROBE}, MARKDOWN),
    "text display": (components({"content": PROBE}), MARKDOWN),
    "collapsible label": (components(collapsible(label=PROBE)), PLAIN),
    "collapsible description": (components(collapsible(label="", description=PROBE)), PLAIN),
    "collapsible text": (components(collapsible({"content": PROBE}, label="")), MARKDOWN),
    "sticker": ({"stickers": (StickerItem(id=1, name=PROBE, format_type=1),)}, f":{PLAIN}:"),
    "question": (poll(PROBE, PollAnswer("")), f"Poll{EMOJIS}"),
    "answer": (poll("", PollAnswer(PROBE, "🔥")), f"Poll🔥 {EMOJIS}"),
    "embed title": (embed(title=PROBE), INLINE),
    "embed description": (embed(description=PROBE), MARKDOWN),
    "field name": (embed(fields=[{"name": PROBE, "value": "", "inline": False}]), INLINE),
    "field value": (embed(fields=[{"name": "", "value": PROBE, "inline": False}]), MARKDOWN),
    "file title": ({"attachments": image(title=PROBE)}, PLAIN),
    "alt text": ({"attachments": image(description=PROBE)}, PLAIN),
    "thumbnail alt text": (components({"media": MEDIA, "description": PROBE}), PLAIN),
    "gallery alt text": (components({"items": [{"media": MEDIA, "description": PROBE}]}), PLAIN),
}


@pytest.mark.parametrize("part", TEXTS)
async def test_each_text_has_its_own_markup_and_is_redacted(part):
    fields, expected = TEXTS[part]
    page, previews = await render(**fields)
    shown = page.texts("div[@class='text']") + page.values("div[@class='files']//img", "alt")
    assert "".join(shown) == expected
    assert not any(secret in page.source + previews for secret in ("@77", "hm=ab"))


def test_every_kind_of_part_has_a_case():
    base = {"id": 3, "channel_id": 3, "author_id": 1, "type": 0, "content": "", "public": True}
    parts = (part for fields, _ in TEXTS.values() for part in own_parts(Message(**base | fields)))
    assert {part.kind for part in parts} == {*get_args(views.ArchivePart.__annotations__["kind"])}


async def test_each_embed_has_a_frame():
    embeds = [{"type": "rich", "title": title, "description": "!"} for title in "ab"]
    page, _ = await render(content="Look", embeds=msgspec.json.encode(embeds))
    assert page.texts("div[@class='embed']") == ["a!", "b!"]


async def test_markup_ends_with_its_part():
    page, previews = await render(content="a ```", **embed(description="||secret|| ``` b"))
    assert (page.texts("pre"), "secret" in previews) == ([], False)


SECRET = {"media": MEDIA, "description": "secret"}
SPOILERS = {
    "file name": {"attachments": image(filename="SPOILER_a.png", description="secret")},
    "gallery item": components({"items": [SECRET | {"spoiler": True}]}),
    "thumbnail": components({"accessory": SECRET | {"spoiler": True}}),
    "file": components({"file": MEDIA, "spoiler": True}) | {"attachments": image(title="secret")},
    "file in a container": components({"spoiler": True, "components": [{"items": [SECRET]}]}),
    "file shown twice": components(SECRET | {"spoiler": True}, {"media": MEDIA}),
    "text in a container": components({"spoiler": True, "components": [{"content": "secret\\"}]}),
    "title": embed(title="||secret||", url="https://a.test/"),
}


@pytest.mark.parametrize("part", SPOILERS)
async def test_a_spoiler_is_covered_and_stays_out_of_previews(part):
    page, previews = await render(**SPOILERS[part])
    covered = page.values("details//img", "alt") + page.texts("span[@class='spoiler']")
    assert "secret" in "".join(covered)
    assert not any(secret in previews for secret in ("secret", "?preview"))


@pytest.mark.parametrize(
    "fields",
    [
        embed(type="link", title="secret"),
        embed(author={"name": "secret", "icon_url": MEDIA["url"]}, footer={"text": "secret"})
        | {"attachments": image(title="secret")},
        components({"components": [{"label": "secret", "url": "https://secret.test/"}]}),
        components({"media": {"url": "https://secret.test/"}, "description": "secret"}),
        {
            "content": "secret",
            "attachments": image(title="secret"),
            "forward": Forward(type=0, created_at_ms=0),
        },
    ],
)
async def test_omitted_parts_appear_nowhere(fields):
    page, previews = await render(**fields)
    assert "secret" not in page.source + previews
