"""Decides which automod rules apply to a member in a channel, and whether they match."""

from collections.abc import Collection

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.moderation.automod.budget import Budget
from hearth.core.moderation.automod.keywords import AutomodMatch, KeywordMatcher
from hearth.core.moderation.automod.models import AutomodRule, Trigger
from hearth.core.moderation.automod.spam import AutomodPost, SpamDetector
from hearth.core.moderation.automod.submission import Submission
from hearth.core.permissions import P, resolve_permissions
from hearth.core.users.models import User

KEYWORD_TRIGGERS = frozenset({Trigger.KEYWORD, Trigger.KEYWORD_PRESET, Trigger.MEMBER_PROFILE})
"""The triggers that need `KeywordMatcher`."""


class Violation(Struct, frozen=True, gc=False):
    """A rule and the text that it matched."""

    rule: AutomodRule
    match: AutomodMatch
    text: str


def is_subject_to_automod(snapshot: Snapshot, member: Member, user: User, wall_ms: int) -> bool:
    """Return whether rules apply to a member. Bots and those who manage the guild are exempt."""
    free = replace(member, holds=0) if member.holds else member
    return not user.bot and not resolve_permissions(snapshot, free, None, wall_ms) & P.MANAGE_GUILD


def channel_ancestry(snapshot: Snapshot, channel: Channel) -> list[int]:
    """Return the IDs of a channel and its ancestors: a thread's parent, and the category."""
    channel_ids = [channel.id]
    while (parent := snapshot.channels.get(channel.parent_id or 0)) is not None:
        channel_ids.append(parent.id)
        channel = parent
    return channel_ids


def is_exempt(rule: AutomodRule, member: Member, channel_ids: Collection[int] = ()) -> bool:
    """Return whether a rule exempts one of the member's roles or one of these channels."""
    roles, channels = rule.exempt_roles, rule.exempt_channels
    if roles and (rule.guild_id in roles or any(role in roles for role in member.roles)):
        return True
    return bool(channels) and any(channel_id in channels for channel_id in channel_ids)


def match_post(
    rule: AutomodRule,
    matcher: KeywordMatcher | None,
    detector: SpamDetector,
    post: AutomodPost,
    budget: Budget | None = None,
) -> AutomodMatch | None:
    """Return why a rule matches a post, or None."""
    if matcher is not None:
        return matcher.find(post.submission, budget)
    signs: tuple[str, ...] = ()
    if rule.trigger_type == Trigger.SPAM:
        signs = detector.check_spam(post)
    elif rule.trigger_type == Trigger.MENTION_SPAM:
        signs = detector.check_mentions(post, rule.mention_limit, raids=rule.mention_raids)
    return AutomodMatch(signs=signs) if signs else None


def match_profile(
    rule: AutomodRule, matcher: KeywordMatcher, member: Member, user: User
) -> Violation | None:
    """Match a rule against a member's names, and return the violation or None.

    A nickname hides the account's names, so that members can fix a violation within the guild.
    """
    for name in [member.nick] if member.nick else [user.global_name, user.username]:
        if name and (match := matcher.find(Submission.from_texts(name))) is not None:
            return Violation(rule, match, name)
    return None
