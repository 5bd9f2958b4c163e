"""Dry runs of automod rules, which show what a rule would match without side effects."""

from collections.abc import Sequence
from functools import partial
from heapq import heapify, heappop, heappush

from hearth.actions.messages.automod import has_external_invite
from hearth.actions.messages.render import can_read_content, decode_messages
from hearth.actions.moderation.automod_rules import build_rule, compile_matcher
from hearth.core.batches import batched
from hearth.core.errors import MISSING_ACCESS, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.member_table import copy_members
from hearth.core.guilds.members import Member
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message, shown_character
from hearth.core.moderation.automod.keywords import AutomodMatch, KeywordMatcher
from hearth.core.moderation.automod.models import (
    AutomodDryRunObject,
    AutomodRule,
    RuleCreate,
    Trigger,
    ViolationObject,
)
from hearth.core.moderation.automod.rules import (
    KEYWORD_TRIGGERS,
    Violation,
    channel_ancestry,
    is_exempt,
    is_subject_to_automod,
    match_post,
    match_profile,
)
from hearth.core.moderation.automod.spam import AutomodPost, SpamDetector
from hearth.core.moderation.automod.submission import Submission
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.text.message_parts import TextPart, message_parts
from hearth.core.users.models import User, user_object
from hearth.runtime.scopes import GuildScope
from hearth.runtime.state.automod import automod_threads, match_many

SAMPLE_SIZE = 1000
"""Number of messages that a dry run reads."""

MAX_LISTED_MATCHES = 100

NAME_BATCH_SIZE = 200
"""The community's own messages are matched between two such batches."""

_PAGE_SIZE = 50


@operation(
    "POST",
    "/guilds/{guild_id}/auto-moderation/dry-run",
    needs=P.MANAGE_GUILD,
    rate=Rate(10, per=30),
    extension=True,
)
async def dry_run_auto_moderation_rule(scope: GuildScope, body: RuleCreate) -> AutomodDryRunObject:
    """Run a rule over the last 1,000 messages that the caller may read, or over members' names."""
    if not can_read_content(scope):
        raise ApiError(MISSING_ACCESS)
    rule = build_rule(scope, body)
    matcher = await compile_matcher(rule)
    if rule.trigger_type == Trigger.MEMBER_PROFILE:
        return await _scan_names(scope, rule, matcher)
    return await _scan_messages(
        scope, rule, matcher if rule.trigger_type in KEYWORD_TRIGGERS else None
    )


async def _scan_messages(
    scope: GuildScope, rule: AutomodRule, matcher: KeywordMatcher | None
) -> AutomodDryRunObject:
    snapshot, wall_ms = scope.snapshot, scope.runtime.wall_ms()
    channels = {channel.id: channel for channel in _readable_channels(scope)}
    messages = await _load_recent_messages(scope, list(channels))
    await scope.runtime.load_users(
        {message.author_id for message in messages if message.via is None}
    )
    posts: list[tuple[Message, AutomodPost]] = []
    for message in reversed(messages):
        # Users who have left count as members without roles.
        member = snapshot.members.get(message.author_id) or Member(
            guild_id=rule.guild_id, user_id=message.author_id, joined_at_ms=message.sent_at_ms
        )
        if message.via is not None or message.type not in USER_MESSAGE_TYPES:
            continue
        user = scope.aggregate.user(member.user_id)
        if not is_subject_to_automod(snapshot, member, user, wall_ms):
            continue
        parts = [*message_parts(message)]
        if matcher is not None and (character := shown_character(message, user)):
            parts.append(TextPart("text", character.name))
        submission = Submission(parts)
        if is_exempt(rule, member, channel_ancestry(snapshot, channels[message.channel_id])):
            continue
        post = AutomodPost(
            submission=submission,
            author_id=member.user_id,
            joined_at_ms=member.joined_at_ms,
            channel_id=message.channel_id,
            wall_ms=message.sent_at_ms,
            invites_elsewhere=rule.trigger_type == Trigger.SPAM
            and await has_external_invite(scope, submission),
        )
        posts.append((message, post))
        await scope.runtime.load.yield_if_due()

    detector = SpamDetector()
    matches = await match_many(
        [partial(match_post, rule, matcher, detector, post) for _, post in posts],
        unfinished=AutomodMatch(),  # The rule would refuse such a message too.
    )
    violations = [
        (message, Violation(rule, match, post.submission.text))
        for (message, post), match in zip(posts, matches, strict=True)
        if match is not None
    ]
    result = [
        _serialize_violation(violation, scope.aggregate.user(message.author_id), message)
        for message, violation in violations[::-1][:MAX_LISTED_MATCHES]
    ]
    return AutomodDryRunObject(checked=len(messages), caught=len(violations), catches=result)


def _readable_channels(scope: GuildScope) -> list[Channel]:
    """Return the channels and active threads whose history the caller may read."""
    threads = (thread.channel for thread in scope.snapshot.threads.values())
    return [
        channel
        for channel in (*scope.snapshot.channels.values(), *threads)
        if scope.has_message_access(channel)
        and scope.permissions_in(channel) & P.READ_MESSAGE_HISTORY
    ]


async def _load_recent_messages(scope: GuildScope, channel_ids: Sequence[int]) -> list[Message]:
    """Return the most recent messages across several channels, newest first."""
    log = scope.runtime.log
    # The newest unread ID per channel, negated because heapq is a min-heap.
    heads = [
        (-last, channel_id)
        for channel_id in channel_ids
        if (last := log.last_id(channel_id)) is not None
    ]
    heapify(heads)
    pages: dict[int, list[Message]] = {}
    messages: list[Message] = []
    while heads and len(messages) < SAMPLE_SIZE:
        head, channel_id = heappop(heads)
        if page := pages.get(channel_id):
            messages.append(page.pop())
            heappush(heads, (-page[-1].id if page else head + 1, channel_id))
        elif page := decode_messages(await log.page(channel_id, _PAGE_SIZE, before=1 - head))[::-1]:
            pages[channel_id] = page
            heappush(heads, (-page[-1].id, channel_id))
    return messages


async def _scan_names(
    scope: GuildScope, rule: AutomodRule, matcher: KeywordMatcher
) -> AutomodDryRunObject:
    snapshot, wall_ms = scope.snapshot, scope.runtime.wall_ms()
    members = copy_members(snapshot.members)

    def match_all(batch: list[Member]) -> list[tuple[Member, Violation]]:
        user = scope.aggregate.user
        results = (
            (member, match_profile(rule, matcher, member, user(member.user_id))) for member in batch
        )
        return [(member, violation) for member, violation in results if violation is not None]

    matches: list[tuple[Member, Violation]] = []
    for batch in batched(members, NAME_BATCH_SIZE):
        matches += await automod_threads.run(partial(match_all, batch))
    violations = [
        (member, violation)
        for member, violation in matches
        if not is_exempt(rule, member)
        and is_subject_to_automod(snapshot, member, scope.aggregate.user(member.user_id), wall_ms)
    ]
    violations.sort(key=lambda item: -item[0].joined_at_ms)
    result = [
        _serialize_violation(violation, scope.aggregate.user(item.user_id))
        for item, violation in violations[:MAX_LISTED_MATCHES]
    ]
    return AutomodDryRunObject(checked=len(members), caught=len(violations), catches=result)


def _serialize_violation(
    violation: Violation, user: User, message: Message | None = None
) -> ViolationObject:
    return ViolationObject(
        user=user_object(user),
        channel_id=None if message is None else str(message.channel_id),
        message_id=None if message is None else str(message.id),
        content=violation.text,
        matched_keyword=violation.match.keyword,
        matched_content=violation.match.content,
        folded=violation.match.folded,
        signs=violation.match.signs,
    )
