"""Imports account for every field of Discord's messages and Hearth's stored objects."""

import pytest
from msgspec import Struct

from hearth.core.guilds.models import Guild
from hearth.core.imports import foreign
from hearth.core.messages.embeds import EmbedObject
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message
from hearth.net.outbound.discord.parsing import DISCORD_CDN_URL, UNSUPPORTED_FIELDS, DiscordParser
from tests.support.samples.discord_guild import FACTS

FATES: list[tuple[str | type[Struct], type[Struct], dict[str, str]]] = [
    (
        "MessageResponse",
        foreign.ForeignMessage,
        {
            "converted": "interaction_metadata mention_channels stickers",
            "derived here": "channel_id position referenced_message thread timestamp",
            "counted": " ".join(UNSUPPORTED_FIELDS),
            "counted as a whole": "application purchase_notification role_subscription_data",
            "not shown in communities": "call lobby_member nonce resolved",
        },
    ),
    (
        "MessageAttachmentResponse",
        foreign.ForeignAttachment,
        {
            "derived here": "height width placeholder placeholder_version proxy_url",
            "a clip becomes a video": "application clip_created_at clip_participants",
            "never in a history": "ephemeral",
        },
    ),
    ("MessageEmbedResponse", EmbedObject, {"counted": "components", "Discord's own": "flags"}),
    (
        "MessageReactionResponse",
        foreign.ForeignReaction,
        {
            "super reactions become ordinary": "burst_colors count_details",
            "the bot's": "me me_burst",
        },
    ),
    (
        Message,
        foreign.ForeignMessage,
        {
            "converted": "author_id channel_id edited_at_ms forward reference roll stickers via",
            "belongs to this server": "bridge call keeps_unread moves own_time_ms public",
            "only in DMs": "ciphertext",
        },
    ),
    (
        Attachment,
        foreign.ForeignAttachment,
        {"converted": "blob duration_ms", "derived here": "animated height placeholder width"},
    ),
    (
        Guild,
        foreign.ForeignGuild,
        {
            "converted": "icon banner auto_role",
            "stored, but no longer used": "bots_capped",
            "not exported, as the manual says": "splash discovery_splash home_header"
            " vanity_code widget_channel_id widget_code",
            "not exported, or a file could send DMs in anybody's name": "greeting_sender_id"
            " greeting_inherited",
            "temporary": "invites_disabled_until_ms dms_disabled_until_ms raid_detected_at_ms"
            " raid_until_ms raid_counts_from_ms",
        },
    ),
]
"""An object, the type that carries its fields by name, and the fates of its other fields."""

USER = {"id": "2", "username": "ann"}


@pytest.mark.parametrize(("source", "carrier", "others"), FATES)
def test_each_field_is_carried_or_listed(
    source: str | type[Struct], carrier: type[Struct], others: dict[str, str]
) -> None:
    if isinstance(source, str):
        schema = FACTS["schemas"][source]
        fields = {*schema["required"], *schema.get("optional", ())}
    else:
        fields = set(source.__struct_fields__)
    assert fields - set(carrier.__struct_fields__) == set(" ".join(others.values()).split())


def test_converted_and_counted_fields_of_a_message() -> None:
    copy = "https://images-ext-1.discordapp.net/external/a/https/example.org/a.mp4"
    media = {"url": "https://example.org/a", "proxy_url": "https://example.org/a"}
    reply = {
        "id": "1",
        "author": USER,
        "content": "<#3> <a:hi:4>",
        "mention_channels": [{"id": "3", "name": "news"}],
        "interaction_metadata": {"id": "5", "type": 2, "user": USER, "target_message_id": "6"},
        "stickers": [{"id": "7", "name": "wave"}],
        "embeds": [{"type": "gifv", "thumbnail": media, "video": media | {"proxy_url": copy}}],
        "activity": {"type": 1},
    }
    message = DiscordParser(DISCORD_CDN_URL).parse_message(reply, 9)
    assert (message.content, message.parts_left_out) == ("#news <a:hi:4>", 1)
    assert (message.interaction.target_message_id, message.sticker_items[0].name) == (6, "wave")
    assert [emoji.url for emoji in message.emojis] == [f"{DISCORD_CDN_URL}/emojis/4.gif"]
    assert [message.embeds[0][key].get("file_url") for key in ("video", "thumbnail")] == [
        copy,
        None,
    ]
