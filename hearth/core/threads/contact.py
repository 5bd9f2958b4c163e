"""Contacting the moderators: a member's request is a private thread with `Channel.contact`.

The moderators see it only through MANAGE_THREADS, even after they have joined it. So access follows
their role, however many have it and whenever they get or lose it.
"""

from typing import Literal

from msgspec import Struct

from hearth.core.guilds.channels import ChannelName, ChannelType
from hearth.core.guilds.member_table import scan_traits
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.models import UserContent
from hearth.core.permissions import P, resolve_permissions
from hearth.core.serialization import Form, Snowflake
from hearth.core.threads.models import Thread

ContactProblem = Literal[
    "channel_unusable",
    "role_unknown",
    "not_private",
    "role_not_allowed",
    "role_empty",
    "members_not_allowed",
]
"""Why requests are refused. With the last one, those members who can use the channel may ask."""

_TO_TALK = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY | P.SEND_MESSAGES_IN_THREADS
_TO_MODERATE = _TO_TALK | P.MANAGE_THREADS


class ContactSettingsPut(Struct, kw_only=True):
    """Request body for put_contact_settings."""

    channel_id: Snowflake
    role_id: Snowflake


class ContactSettingsObject(Struct, gc=False, kw_only=True):
    """Where requests go, and why they can't."""

    channel_id: str
    role_id: str
    problem: ContactProblem | None


class ContactRequest(Form, kw_only=True):
    """Request body for contact_moderators. `name` is the subject."""

    name: ChannelName
    content: UserContent


def find_contact_problem(snapshot: Snapshot) -> ContactProblem | None:
    """Return the most serious reason why a guild's requests would not work."""
    guild = snapshot.required_guild
    channel = snapshot.channels.get(guild.contact_channel_id or 0)
    role_id = guild.contact_role_id or 0
    if channel is None or channel.type != ChannelType.GUILD_TEXT or channel.nsfw:
        return "channel_unusable"
    if role_id not in snapshot.roles:
        return "role_unknown"

    def get_permissions(*role_ids: int) -> int:
        member = Member(guild_id=guild.id, user_id=0, joined_at_ms=0, roles=role_ids)
        return resolve_permissions(snapshot, member, channel, 0)

    if get_permissions() & P.MANAGE_THREADS:
        return "not_private"
    if _TO_MODERATE & ~get_permissions(role_id):
        return "role_not_allowed"
    if not any(role_id in traits.roles for _, traits in scan_traits(snapshot.members)):
        return "role_empty"
    return "members_not_allowed" if _TO_TALK & ~get_permissions() else None


def awaits_moderators(snapshot: Snapshot, thread: Thread) -> bool:
    """Return whether a thread is a request that lacks a last word from another person."""
    author = snapshot.users.get(thread.count.last_author_id)
    is_answered = author is not None and not author.bot and author.id != thread.channel.owner_id
    return thread.channel.contact and not is_answered
