"""Decides which rules apply to a member in a place, and whether one of them catches a text."""

from collections.abc import Collection

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.automod.spam import Post, Recent
from hearth.core.automod.texts import Submission
from hearth.core.automod.words import Match, Words
from hearth.core.models.automod import AutomodRule, Trigger
from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.users import User
from hearth.core.permissions import P, resolve

WITH_WORDS = frozenset({Trigger.KEYWORD, Trigger.KEYWORD_PRESET, Trigger.MEMBER_PROFILE})
"""The triggers that need `Words`."""


class Catch(Struct, frozen=True, gc=False):
    """A rule that has caught a text."""

    rule: AutomodRule
    match: Match
    text: str


def is_checked(snapshot: Snapshot, member: Member, user: User, wall_ms: int) -> bool:
    """Return whether rules apply to a member. Bots and those who manage the guild are exempt."""
    free = replace(member, holds=0) if member.holds else member
    return not user.bot and not resolve(snapshot, free, None, wall_ms) & P.MANAGE_GUILD


def places_of(snapshot: Snapshot, channel: Channel) -> list[int]:
    """Return the IDs of a channel and of those above it: a thread's channel, and the category."""
    places = [channel.id]
    while (parent := snapshot.channels.get(channel.parent_id or 0)) is not None:
        places.append(parent.id)
        channel = parent
    return places


def is_exempt(rule: AutomodRule, member: Member, places: Collection[int] = ()) -> bool:
    """Return whether a rule leaves out a role of a member, or one of some places."""
    roles, channels = rule.exempt_roles, rule.exempt_channels
    if roles and (rule.guild_id in roles or any(each in roles for each in member.roles)):
        return True
    return bool(channels) and any(each in channels for each in places)


def match_post(rule: AutomodRule, words: Words | None, recent: Recent, post: Post) -> Match | None:
    """Return why a rule catches a post, or None."""
    if words is not None:
        return words.find(post.submission)
    signs: tuple[str, ...] = ()
    if rule.trigger_type == Trigger.SPAM:
        signs = recent.spam(post)
    elif rule.trigger_type == Trigger.MENTION_SPAM:
        signs = recent.mentions(post, rule.mention_limit, raids=rule.mention_raids)
    return Match(signs=signs) if signs else None


def catch_profile(rule: AutomodRule, words: Words, member: Member, user: User) -> Catch | None:
    """Return the catch of a rule in the names that a member has in a guild, or None.

    A nickname hides the account's names, so that members can mend a catch in the guild itself.
    """
    for name in [member.nick] if member.nick else [user.global_name, user.username]:
        if name and (match := words.find(Submission.of(name))) is not None:
            return Catch(rule, match, name)
    return None
