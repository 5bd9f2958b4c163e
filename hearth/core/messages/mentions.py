"""Finds the users and roles that a message mentions, as far as its sender may mention them.

Sources: Discord reference, "Message formatting" and "Allowed mentions object". They do not cover
markup. Here, only what readers see as a mention is one: nothing in code, in a URL or after a
backslash.
"""

import re
from collections.abc import Mapping
from typing import Final

from msgspec import Struct

from hearth.core.guilds.roles import Role
from hearth.core.ids import MAX_ID
from hearth.core.messages.models import AllowedMentions
from hearth.core.permissions import P
from hearth.core.text.markdown import parse

MAX_MENTIONED_USERS: Final = 100
"""Maximum users that one message mentions. Further ones are not notified."""

_MENTION: Final = re.compile(
    r"<@!?(?P<user>[0-9]{1,20})>|<@&(?P<role>[0-9]{1,20})>|(?P<everyone>@everyone|@here)"
)
_MAY_HIDE_MENTION: Final = re.compile(r"[\\`/]|mailto:")
"""Escapes, code, URLs and commands. A text without them needs no Markdown parser."""


class MentionPolicy(Struct, frozen=True, gc=False):
    """The mentions that `allowed_mentions` permits. `users` and `roles` list IDs; None means all.

    The defaults are those of a message without `allowed_mentions`.
    """

    everyone: bool = True
    users: frozenset[int] | None = None
    roles: frozenset[int] | None = None
    replied_user: bool = True


class ParsedMentions(Struct, frozen=True, gc=False):
    """The mentions of a message: @everyone or @here, up to 100 users, and roles, each once."""

    everyone: bool = False
    users: tuple[int, ...] = ()
    roles: tuple[int, ...] = ()


def mention_policy(requested: AllowedMentions | None) -> MentionPolicy:
    """Convert a validated `allowed_mentions` field to a policy.

    None allows everything. Otherwise, anything that the field does not list is forbidden.
    """
    if requested is None:
        return MentionPolicy()
    parse = requested.parse or ()
    return MentionPolicy(
        everyone="everyone" in parse,
        users=None if "users" in parse else frozenset(requested.users or ()),
        roles=None if "roles" in parse else frozenset(requested.roles or ()),
        replied_user=bool(requested.replied_user),
    )


def displayed_mentions(content: str) -> list[tuple[str, str]]:
    """Return what readers see as mentions, as the kinds and texts of Markdown tokens."""
    if "@" not in content or not _MENTION.search(content):
        return []
    if _MAY_HIDE_MENTION.search(content):
        return [token for token in parse(content) if token.kind in ("user", "role", "everyone")]
    return [(kind, m[kind]) for m in _MENTION.finditer(content) if (kind := m.lastgroup)]


def mention_targets(content: str) -> set[str]:
    """Return the IDs, "everyone" and "here" that a string mentions, whether or not it may."""
    return {text.removeprefix("@") for _, text in displayed_mentions(content)}


def parse_mentions(
    content: str,
    policy: MentionPolicy,
    roles: Mapping[int, Role],
    permissions: int,
    replied_to: int | None = None,
) -> ParsedMentions:
    """Return the mentions in `content`, in their order, after the author of the original message.

    `permissions` are the sender's in the channel. MENTION_EVERYONE is needed for @everyone, @here,
    and roles that are not mentionable. `roles` are the guild's. The users may not exist.
    """
    can_mention_everyone = bool(permissions & P.MENTION_EVERYONE)
    everyone = False
    users: dict[int, None] = {}
    role_ids: dict[int, None] = {}
    if replied_to is not None and policy.replied_user:
        users[replied_to] = None
    for kind, text in displayed_mentions(content):
        match kind:
            case "user":
                user_id = int(text)
                if user_id <= MAX_ID and (policy.users is None or user_id in policy.users):
                    users[user_id] = None
            case "role":
                role = roles.get(int(text))
                # Mentioning the @everyone role by ID must not bypass MENTION_EVERYONE.
                if (
                    role is not None
                    and role.id != role.guild_id
                    and (can_mention_everyone or role.mentionable)
                    and (policy.roles is None or role.id in policy.roles)
                ):
                    role_ids[role.id] = None
            case _:
                everyone = everyone or (can_mention_everyone and policy.everyone)
    return ParsedMentions(everyone, tuple(users)[:MAX_MENTIONED_USERS], tuple(role_ids))


class Mention(Struct, frozen=True, gc=False, kw_only=True):
    """A message that mentions `target_id`: a user, a role, or the guild for everyone.

    In a DM, each message mentions the channel. A keyword mentions its user. It never counts for
    `author_id`, which is 0 in old rows.
    """

    channel_id: int
    message_id: int
    target_id: int
    author_id: int = 0
