"""Automod screening for all posts, edits and names.

Text that a rule can't finish checking is refused. Only a rule that doesn't compile is skipped, and
reported to the moderators: no member can cause that, and it would silence everybody.
"""

from collections.abc import Callable, Sequence
from functools import partial

from msgspec.structs import replace

from hearth.actions.messages.automod_actions import (
    ViolationLocation,
    execute_actions,
    report_rule_error,
)
from hearth.core.errors import MESSAGE_BLOCKED, TITLE_BLOCKED, ApiError, ErrorSpec
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Hold, Member
from hearth.core.messages.models import Message
from hearth.core.moderation.automod.budget import MAX_INLINE_STEPS, Budget, BudgetExceededError
from hearth.core.moderation.automod.keywords import AutomodMatch, KeywordMatcher
from hearth.core.moderation.automod.models import QUARANTINED, ActionType, AutomodRule, Trigger
from hearth.core.moderation.automod.rules import (
    KEYWORD_TRIGGERS,
    Violation,
    channel_ancestry,
    is_exempt,
    is_subject_to_automod,
    match_post,
    match_profile,
)
from hearth.core.moderation.automod.spam import AutomodPost, find_invite_codes
from hearth.core.moderation.automod.submission import Submission
from hearth.core.permissions import P
from hearth.core.text.message_parts import message_parts
from hearth.core.users.models import User
from hearth.runtime.scopes import ChannelScope, GuildScope, MessageScope
from hearth.runtime.state.automod import automod_threads, match_in_thread
from hearth.util.outside_lock import is_repeat, outside_lock

MAX_INLINE_PARSE_LENGTH = 8000
"""Longer messages are parsed in a thread. Embed URLs alone can total 120,000 characters."""


async def screen_message(
    scope: ChannelScope, message: Message, before: Message | None = None
) -> None:
    """Raise 200000 if a rule blocks a message. For an edit, only changed parts are checked.

    Non-blocking matches are left in `scope.automod_matches`, for `executing_after`.
    """
    old = set(message_parts(before)) if before else ()
    submission = Submission(part for part in message_parts(message) if part not in old)
    scope.automod_matches = await _screen(
        scope, ViolationLocation(scope.channel), submission, MESSAGE_BLOCKED, edit=bool(before)
    )
    if isinstance(scope, MessageScope) and scope.version != scope.aggregate.version:
        _reauthorize(scope)


def _reauthorize(scope: MessageScope) -> None:
    """Raise if the author was banned or silenced meanwhile. A slow match can wait for minutes."""
    params = {"channel_id": scope.channel.id}
    current = MessageScope(scope.runtime, scope.aggregate, scope.caller, params)
    current.authorize()
    current.require(scope.permissions & P.SEND_MESSAGES)


async def screen_title(scope: ChannelScope, thread: Channel) -> None:
    """Reject the name of a new or renamed thread with 200001 if a rule blocks it."""
    # A private thread is secret even before it exists.
    channel = thread if thread.type == ChannelType.PRIVATE_THREAD else scope.channel
    await screen_texts(scope, channel, thread.name)


async def screen_texts(
    scope: GuildScope, channel: Channel | None, *texts: object, old: Sequence[object] = ()
) -> None:
    """Raise 200001 if a rule blocks text such as a status or an event name.

    Non-strings and values in `old` are skipped.
    """
    if scope.snapshot.automod_rules:
        new = [text for text in texts if isinstance(text, str) and text not in old]
        location = ViolationLocation(channel)
        violations = await _screen(
            scope, location, Submission.from_texts(*new), TITLE_BLOCKED, edit=True
        )
        if violations and not is_repeat(("automod actions", *new)):
            await execute_actions(scope, scope.caller.user_id, violations, location)


async def screen_character_name(scope: ChannelScope, name: str) -> None:
    """Raise 200001 if a rule for messages or for profiles blocks the name of a character."""
    location = ViolationLocation(scope.channel, is_name=True)
    submission = Submission.from_texts(name)
    violations = [*await _screen(scope, location, submission, TITLE_BLOCKED, edit=True)]
    member = scope.member and replace(scope.member, nick=name)
    if member and (violation := await find_profile_violation(scope, member)):
        # The member's own profile is fine, so only this message is blocked.
        actions = tuple(
            replace(action, type=ActionType.BLOCK_MESSAGE)
            if action.type == ActionType.BLOCK_INTERACTION
            else action
            for action in violation.rule.actions
        )
        violations.append(replace(violation, rule=replace(violation.rule, actions=actions)))
        await _reject_if_blocked(scope, location, violations, TITLE_BLOCKED)
    if violations and not is_repeat(("character name", name)):
        await execute_actions(scope, scope.caller.user_id, violations, location)


async def _screen(
    scope: GuildScope,
    location: ViolationLocation,
    submission: Submission,
    error: ErrorSpec,
    *,
    edit: bool,
) -> Sequence[Violation]:
    """Return a submission's violations. If one blocks it, run all actions and raise."""
    try:
        violations = await _find_violations(scope, location.channel, submission, edit=edit)
    except BudgetExceededError:
        text = "AutoMod can't finish checking this text. Shorten it, and try again."
        raise ApiError(error, {"message": text}) from None
    if violations:
        await _reject_if_blocked(scope, location, violations, error)
    return violations


async def _reject_if_blocked(
    scope: GuildScope,
    location: ViolationLocation,
    violations: Sequence[Violation],
    error: ErrorSpec,
) -> None:
    for violation in violations:
        if (block := violation.rule.find_action(ActionType.BLOCK_MESSAGE)) is not None:
            await execute_actions(
                scope, scope.caller.user_id, violations, replace(location, blocked=True)
            )
            timeouts = (violation.rule.find_action(ActionType.TIMEOUT) for violation in violations)
            details = {
                "trigger_type": violation.rule.trigger_type,
                "custom_message": block.custom_message,
                "matched_content": violation.match.content,
                "timeout_seconds": max(
                    (timeout.duration_s for timeout in timeouts if timeout), default=0
                ),
            }
            raise ApiError(
                error, {"message": block.custom_message or error.text, "automod": details}
            )


async def _find_violations(
    scope: GuildScope,
    channel: Channel | None,
    submission: Submission,
    *,
    edit: bool,
) -> list[Violation]:
    member = scope.member
    if not submission.parts or member is None or scope.caller.kind != "user":
        return []
    if sum(len(part.text) for part in submission.parts) > MAX_INLINE_PARSE_LENGTH:
        submission = await outside_lock(tuple(submission.parts), partial(_parse, submission))
    rules = [rule for rule in scope.snapshot.automod_rules.values() if rule.enabled]
    matches: dict[int, AutomodMatch | None] = {}
    inline_budget = Budget(MAX_INLINE_STEPS)
    # Words come first: they can make the call start over, and spam must be counted only once.
    for rule in sorted(rules, key=lambda rule: rule.trigger_type not in KEYWORD_TRIGGERS):
        if rule.trigger_type == Trigger.MEMBER_PROFILE:
            continue
        applies = partial(_rule_applies, scope, channel, member, rule)
        if rule.trigger_type in KEYWORD_TRIGGERS:
            matches[rule.id] = await _find_words(scope, rule, submission, inline_budget, applies)
        elif applies():
            matches[rule.id] = await _find_spam(scope, channel, member, rule, submission, edit=edit)
    return [
        Violation(rule, match, submission.text)
        for rule in rules
        if (match := matches.get(rule.id)) is not None
    ]


async def _parse(submission: Submission) -> Submission:
    await automod_threads.run(lambda: submission.variants)
    return submission


def _rule_applies(
    scope: GuildScope, channel: Channel | None, member: Member, rule: AutomodRule
) -> bool:
    snapshot, user = scope.snapshot, scope.aggregate.user(member.user_id)
    if is_exempt(rule, member, channel_ancestry(snapshot, channel) if channel else ()):
        return False
    return is_subject_to_automod(snapshot, member, user, scope.runtime.wall_ms())


async def _find_spam(
    scope: GuildScope,
    channel: Channel | None,
    member: Member,
    rule: AutomodRule,
    submission: Submission,
    *,
    edit: bool,
) -> AutomodMatch | None:
    if rule.mention_raids and is_repeat(("mentions", edit, *submission.parts)):
        rule = replace(rule, mention_raids=False)  # An earlier attempt has counted them.
    post = AutomodPost(
        submission=submission,
        author_id=member.user_id,
        joined_at_ms=member.joined_at_ms,
        channel_id=channel.id if channel else 0,
        wall_ms=scope.runtime.wall_ms(),
        edit=edit,
        invites_elsewhere=rule.trigger_type == Trigger.SPAM
        and await has_external_invite(scope, submission),
    )
    return match_post(rule, None, scope.aggregate.automod.recent, post)


async def _find_words(
    scope: GuildScope,
    rule: AutomodRule,
    submission: Submission,
    inline_budget: Budget,
    applies: Callable[[], bool],
) -> AutomodMatch | None:
    """Match on the event loop while that is cheap, and else start over in a thread."""
    matcher = await _load_matcher(scope, rule)
    if matcher is None:
        return None
    try:
        match = matcher.find(submission, inline_budget)
    except BudgetExceededError:
        if not applies():
            return None
        work = partial(match_in_thread, partial(matcher.find, submission))
        return await outside_lock((rule, *submission.parts), work)
    # Check exemptions last, because almost no text matches.
    return match if match is not None and applies() else None


async def _load_matcher(scope: GuildScope, rule: AutomodRule) -> KeywordMatcher | None:
    """Return a rule's matcher, or report that it doesn't compile."""
    try:
        return await scope.aggregate.automod.matcher(rule)
    except RuntimeError as error:
        await report_rule_error(scope, rule, error)
        return None


async def has_external_invite(scope: GuildScope, submission: Submission) -> bool:
    """Return whether a string has an invite link that does not lead into this guild."""
    for code in find_invite_codes(submission):
        if code.lower() != scope.guild.vanity_code:
            invite = await scope.runtime.metadata.invite(code)
            if invite is None or invite.guild_id != scope.guild.id:
                return True
    return False


async def screen_profile(scope: GuildScope, member: Member, *, renamed: bool = True) -> Member:
    """Return a member with the automod hold set or cleared, depending on their names.

    Call this before saving a join, a name change (`renamed`) or a role change.
    """
    if not scope.snapshot.automod_rules and not member.holds:
        return member
    violation = await find_profile_violation(scope, member)
    after = with_hold(member, violation)
    if violation is not None and (renamed or after != member):
        await execute_actions(scope, member.user_id, [violation], None)
    return after


async def compile_profile_rules(scope: GuildScope) -> None:
    """Do the slow part of `find_profile_violation`, before steps that must not be repeated."""
    for rule in scope.snapshot.automod_rules.values():
        if rule.enabled and rule.trigger_type == Trigger.MEMBER_PROFILE:
            await _load_matcher(scope, rule)


async def find_profile_violation(
    scope: GuildScope,
    member: Member,
    rules: Sequence[AutomodRule] | None = None,
    *,
    user: User | None = None,
) -> Violation | None:
    """Check a member's names against `rules`, which default to the guild's."""
    user = user or scope.aggregate.user(member.user_id)
    for rule in scope.snapshot.automod_rules.values() if rules is None else rules:
        if not rule.enabled or rule.trigger_type != Trigger.MEMBER_PROFILE:
            continue
        matcher = await _load_matcher(scope, rule)
        violation = matcher and match_profile(rule, matcher, member, user)
        if violation is not None and not is_exempt(rule, member):
            return (
                violation
                if is_subject_to_automod(scope.snapshot, member, user, scope.runtime.wall_ms())
                else None
            )
    return None


def with_hold(member: Member, violation: Violation | None) -> Member:
    """Set the automod hold if the violation blocks the member, and clear it otherwise."""
    if violation is not None and violation.rule.find_action(ActionType.BLOCK_INTERACTION):
        return replace(member, holds=member.holds | Hold.AUTOMOD, flags=member.flags | QUARANTINED)
    if not member.holds & Hold.AUTOMOD:
        return member
    return replace(member, holds=member.holds & ~Hold.AUTOMOD, flags=member.flags & ~QUARANTINED)
