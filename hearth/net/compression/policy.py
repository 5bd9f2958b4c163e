"""Decides what may be compressed.

The size of compressed data shows whether a guess in it repeats a secret in it, even under TLS (the
BREACH attack). So only the events and operations listed here are compressed, and `find_secrets`
exempts parts of those. See docs/develop/design/compression.md before you add one.
"""

import re
from collections.abc import Sequence
from itertools import islice
from typing import Final, TypeAlias

Spans: TypeAlias = Sequence[tuple[int, int]]

COMPRESSED_EVENTS: Final = frozenset(
    {
        "CHANNEL_CREATE",
        "CHANNEL_HEADS_UPDATE",
        "CHANNEL_UPDATE",
        "FOCUS_UPDATE",
        "GUILD_CREATE",
        "GUILD_EMOJIS_UPDATE",
        "GUILD_MEMBERS_CHUNK",
        "GUILD_MEMBER_ADD",
        "GUILD_MEMBER_LIST_UPDATE",
        "GUILD_MEMBER_REMOVE",
        "GUILD_MEMBER_UPDATE",
        "GUILD_ROLE_UPDATE",
        "GUILD_STICKERS_UPDATE",
        "GUILD_UPDATE",
        "MESSAGE_ACK",
        "MESSAGE_CREATE",
        "MESSAGE_DELETE",
        "MESSAGE_DELETE_BULK",
        "MESSAGE_POLL_VOTE_ADD",
        "MESSAGE_REACTION_ADD",
        "MESSAGE_REACTION_REMOVE",
        "MESSAGE_UPDATE",
        "PRESENCES_UPDATE",
        "PRESENCE_UPDATE",
        "READY",
        "READY_SUPPLEMENTAL",
        "SESSIONS_REPLACE",
        "THREAD_CREATE",
        "THREAD_LIST_SYNC",
        "THREAD_MEMBERS_UPDATE",
        "THREAD_UPDATE",
        "TYPING_START",
        "VOICE_STATE_UPDATE",
    }
)

COMPRESSED_OPERATIONS: Final = frozenset(
    {
        "channel_search",
        "deprecated_list_pins",
        "get_active_guild_threads",
        "get_answer_voters",
        "get_dm_command_index",
        "get_guild",
        "get_guild_command_index",
        "get_guild_preview",
        "get_guilds_onboarding",
        "get_message",
        "list_discoverable_guilds",
        "list_guild_channels",
        "list_guild_emojis",
        "list_guild_members",
        "list_guild_roles",
        "list_guild_scheduled_events",
        "list_guild_soundboard_sounds",
        "list_guild_stickers",
        "list_message_reactions_by_emoji",
        "list_messages",
        "list_pins",
        "list_public_archived_threads",
        "list_sticker_packs",
        "list_thread_members",
        "list_unread_states",
        "search_guild_members",
        "thread_search",
    }
)

SECRET_FIELDS: Final = (
    "code",
    "credential",
    "email",
    "hash",
    "invite",
    "key",
    "note",
    "notes",
    "password",
    "secret",
    "secrets",
    "session_id",
    "ticket",
    "token",
)
"""The endings of the names of fields with secret values."""

MAX_SECRETS: Final = 500
"""Data with more secrets is sent as it is: each one costs time, and anyone can post links."""

# Both patterns start with a literal, which `re` finds much faster than an alternative.
_STRING = r'"(?:[^"\\]++|\\.)*+"'
_NAME_ENDS = "|".join(f'(?<={name}":)' for name in SECRET_FIELDS)
_LAST_LETTERS = "".join(f"[{''.join(name[i] for name in SECRET_FIELDS)}]" for i in (-3, -2, -1))
"""Rules out most names in one step."""
_FIELD = re.compile(
    rf':(?<={_LAST_LETTERS}":)(?=["{{\[])(?:{_NAME_ENDS})'
    rf'({_STRING}|[{{\[](?:{_STRING}|[^"\]}}])++)'.encode()
)
"""A secret field's value: a string, or a flat array or object."""

_LINK = re.compile(rb'/([^ "]{6,}+)')
"""A link after its first slash. It may have a signature, an invite code or a webhook token."""


def find_secrets(data: bytes) -> Spans:
    """Return the sorted, disjoint spans of secrets in compact JSON. Too many make all of it one."""
    found = [
        match.span(1)
        for pattern in (_FIELD, _LINK)
        for match in islice(pattern.finditer(data), MAX_SECRETS + 1)
    ]
    if len(found) > MAX_SECRETS:
        return [(0, len(data))]
    spans: list[tuple[int, int]] = []
    for start, end in sorted(found):
        if not spans or start >= spans[-1][1]:  # Otherwise it is a link in a secret field.
            spans.append((start, end))
    return spans
