"""Compares requests and replies with Discord's OpenAPI document."""

import json
from pathlib import Path
from types import UnionType
from typing import Any, get_args, get_origin

import pytest
from msgspec.structs import fields

from hearth.actions.all import MODULES
from hearth.core.bots.models import application_object
from hearth.core.guilds.audit_log import AuditEntry, audit_entry_object
from hearth.core.guilds.channels import (
    Channel,
    ChannelType,
    Overwrite,
    OverwriteRequest,
    channel_object,
)
from hearth.core.guilds.members import Member, member_object
from hearth.core.guilds.models import Guild, Snapshot, guild_object, my_guild_object
from hearth.core.guilds.roles import Role, role_object
from hearth.core.messages.dms.models import dm_channel_object
from hearth.core.messages.embeds import (
    Embed,
    EmbedAuthor,
    EmbedField,
    EmbedFooter,
    EmbedMedia,
    embeds_json,
)
from hearth.core.messages.expressions.emojis import Emoji, emoji_object
from hearth.core.messages.models import (
    Message,
    MessageObject,
    MessageReference,
    add_event_fields,
    mention_json,
    message_object,
)
from hearth.core.messages.pins import PinnedMessageObject, PinnedMessagesObject
from hearth.core.messages.reactions import ReactionEmoji, reaction_object
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import encode, timestamp
from hearth.core.unsupported_params import UNSUPPORTED_PARAMS
from hearth.core.users.models import Application, User, private_user_object, user_object
from tests.conformance.facts import FACTS, object_errors, response_errors

assert MODULES

HERE = Path(__file__).parent

user = User(id=1 << 60, username="ann", bot=True)
member = Member(
    guild_id=9, user_id=user.id, joined_at_ms=0, roles=(5,), communication_disabled_until_ms=5
)
role = Role(id=5, guild_id=9, name="x", managed=True, bot_id=user.id)
emoji = Emoji(id=6, guild_id=9, name="xy", roles=(5,), user_id=user.id)
snapshot = Snapshot(
    guild=Guild(id=9, name="g", owner_id=user.id),
    channels={},
    roles={5: role},
    members={user.id: member},
    users={},
    presences={},
    emojis={6: emoji},
)
embed = Embed(
    title="t",
    url="https://a.b",
    timestamp="2020-01-01",
    author=EmbedAuthor(name="a", url="https://a.b", icon_url="https://a.b"),
    footer=EmbedFooter(text="a", icon_url="https://a.b"),
    image=EmbedMedia(url="https://a.b"),
    thumbnail=EmbedMedia(url="https://a.b"),
    fields=[EmbedField(name="a", value="b")],
)
message = Message(
    id=1 << 60,
    channel_id=7,
    author_id=user.id,
    type=19,
    content="x",
    edited_at_ms=1,
    mention_roles=(5,),
    embeds=embeds_json([embed]),
    reference=MessageReference(7, 8, 9),
)
entry = AuditEntry(
    id=1,
    guild_id=9,
    user_id=user.id,
    action_type=10,
    target_id=None,
    changes=b"[]",
    options=b"{}",
    reason="x",
)


def with_reactions(shown: MessageObject) -> MessageObject:
    """Return a message with reactions."""
    emojis = ReactionEmoji(None, "👍"), ReactionEmoji(5, "own", True), ReactionEmoji(6, "")
    shown.reactions = [reaction_object(emoji, 2, mine=True) for emoji in emojis]
    return shown


KINDS = (0, 2, 4, 5, 13, 15, 16)
dm = Channel(id=11, guild_id=None, type=ChannelType.DM, name="")
group = Channel(id=12, guild_id=None, type=ChannelType.GROUP_DM, name="", owner_id=user.id)

SHOWN: list[tuple[str, Any]] = [
    ("UserResponse", user_object(user)),
    ("UserPIIResponse", private_user_object(user)),
    ("GuildMemberResponse", member_object(member, user)),
    ("GuildRoleResponse", role_object(role)),
    ("GuildWithCountsResponse", guild_object(snapshot, with_counts=True)),
    ("MyGuildResponse", my_guild_object(snapshot, user.id, 8, with_counts=True)),
    (
        "PrivateApplicationResponse",
        application_object(Application(id=1, bot_id=2, owner_id=3, name="x"), user, user),
    ),
    ("PrivateChannelResponse", dm_channel_object(dm, [user], 5, 5)),
    ("PrivateChannelResponse", dm_channel_object(dm, [user])),
    ("PrivateGroupChannelResponse", dm_channel_object(group, [user], 5)),
    ("AuditLogEntryResponse", audit_entry_object(entry)),
    ("EmojiResponse", emoji_object(emoji, user)),
    ("MessageResponse", message_object(message, user)),
    ("MessageResponse", with_reactions(message_object(message, user))),
    (
        "PinnedMessagesResponse",
        PinnedMessagesObject(
            items=[
                PinnedMessageObject(pinned_at=timestamp(1), message=message_object(message, user))
            ],
            has_more=False,
        ),
    ),
    (
        "MessageResponse",
        add_event_fields(
            message_object(
                message,
                user,
                [mention_json(user, member)],
                message_object(message, user),
                nonce="1",
            ),
            9,
            member,
        ),
    ),
    *(
        (
            "GuildChannelResponse",
            channel_object(
                Channel(id=7, guild_id=9, type=kind, name="x", overwrites=(Overwrite(9, 0, 1, 2),)),
                5,
            ),
        )
        for kind in KINDS
    ),
]


@pytest.mark.parametrize(("schema", "value"), SHOWN, ids=[schema for schema, _ in SHOWN])
def test_a_reply_has_every_required_key_with_its_type(schema: str, value: Any) -> None:
    assert object_errors(schema, json.loads(encode(value)), schema) == []


def test_the_comparison_finds_differences() -> None:
    wrong = json.loads(encode(role_object(role))) | {"permissions": 5, "icon": [], "x": 1}
    wrong |= {"id": "x"}
    del wrong["name"]
    wrong["colors"]["primary_color"] = None
    assert sorted(object_errors("GuildRoleResponse", wrong, "")) == [
        ".colors.primary_color: null, not integer",
        ".icon: a list, not string|null",
        ".id: 'x' is no id",
        ".name: missing",
        ".permissions: integer, not string",
        ".x: not in GuildRoleResponse",
    ]
    shown = json.loads(encode(message_object(message, user)))
    assert response_errors("list_messages", [shown]) == []
    assert response_errors("list_messages", [shown | {"timestamp": "now", "type": 200}, 5]) == [
        "list_messages.0.type: 200 is none of "
        f"{FACTS['schemas']['MessageResponse']['limits']['type']['enum']}",
        "list_messages.0.timestamp: 'now' is no time",
        "list_messages.1: integer, not MessageResponse",
    ]
    assert response_errors("get_channel", {"id": "1"}) != []
    assert response_errors("login", {"x": 1}) == []


LACKS = {
    ("create_guild_sticker", "file"): "a file is no field of the form",
    **{
        (f"{verb}{place}_application_command{plural}", "handler"): "only activities have one"
        for verb, plural in (("create", ""), ("update", ""), ("bulk_set", "s"))
        for place in ("", "_guild")
    },
}
"""Keys of Discord's requests that Hearth does not have, and the reasons."""


def keys_of(form: Any) -> set[str]:
    """Return the JSON keys of a request, or of each item of a list."""
    if isinstance(form, UnionType) and all(
        hasattr(item, "__struct_config__") for item in get_args(form)
    ):
        return {"type"}.union(*map(keys_of, get_args(form)))
    while get_origin(form) is not None:
        form = get_args(form)[0]
    return set() if form is None else {item.encode_name for item in fields(form)}


@pytest.mark.parametrize("name", [name for name in OPERATIONS if name in FACTS["operations"]])
def test_a_form_has_every_parameter(name: str) -> None:
    facts, operation = FACTS["operations"][name], OPERATIONS[name]
    lacked = {key for where, key in LACKS if where == name}
    theirs = {*facts["body"], *facts["query"]}
    assert theirs - keys_of(operation.body) - keys_of(operation.query) == lacked


def test_every_guild_channel_type_is_shown() -> None:
    threads = {10, 11, 12}
    private = {1, 3}
    assert {*KINDS} == {int(kind) for kind in ChannelType} - threads - private
    assert OverwriteRequest(id=1).to_overwrite() == Overwrite(1, 0, 0, 0)


@pytest.mark.parametrize(
    "row",
    UNSUPPORTED_PARAMS,
    ids=[f"{r.operation}-{r.parameter}-{r.bits}" for r in UNSUPPORTED_PARAMS],
)
def test_a_deferred_parameter_exists(row: Any) -> None:
    assert row.operation in OPERATIONS
    operation = OPERATIONS[row.operation]
    assert row.parameter.partition(".")[0] in keys_of(operation.body) | keys_of(operation.query)
