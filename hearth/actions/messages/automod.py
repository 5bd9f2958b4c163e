"""The check of automod, which every path of posting, editing and naming calls.

A rule that fails is skipped and reported to the moderators. A fault never refuses a text.
"""

import asyncio
from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.automod_actions import Place, act, report_fault
from hearth.core.automod.rules import (
    WITH_WORDS,
    Catch,
    catch_profile,
    is_checked,
    is_exempt,
    match_post,
    places_of,
)
from hearth.core.automod.spam import Post, invite_codes
from hearth.core.automod.texts import Submission
from hearth.core.automod.words import Match
from hearth.core.errors import MESSAGE_BLOCKED, TITLE_BLOCKED, Error, Refused
from hearth.core.models.automod import QUARANTINED, ActionType, AutomodRule, Trigger
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.members import Hold, Member
from hearth.core.models.messages import Message
from hearth.core.text.parts import message_parts
from hearth.world.scopes import InChannel, InGuild

LONG_TEXT = 8000
"""Characters from which a message is parsed in a thread. Embeds can have 120,000 in their URLs."""

SLOW_S = 0.02
"""Seconds of matching from which a guild's texts are matched in a thread for a minute."""


async def screen_message(here: InChannel, message: Message, before: Message | None = None) -> None:
    """Refuse a message with 200000 if a rule blocks it. Of an edit, the changed parts count.

    Other catches wait in `here.caught` until the message is stored: then call `flag_message`.
    """
    old = set(message_parts(before)) if before else ()
    submission = Submission(each for each in message_parts(message) if each not in old)
    here.caught = await _screen(here, here.channel, submission, MESSAGE_BLOCKED, edit=bool(before))


async def flag_message(here: InChannel, message_id: int) -> None:
    """Take the actions of the rules that caught a message without blocking it."""
    caught, here.caught = here.caught, ()
    await act(here, here.who.user_id, caught, Place(here.channel, message_id))


async def screen_title(here: InChannel, thread: Channel) -> None:
    """Refuse the name of a new or renamed thread with 200001 if a rule blocks it."""
    # A private thread is secret even before it exists.
    channel = thread if thread.type == ChannelType.PRIVATE_THREAD else here.channel
    await screen_texts(here, channel, thread.name)


async def screen_texts(
    here: InGuild, channel: Channel | None, *texts: object, old: Sequence[object] = ()
) -> None:
    """Refuse texts such as a status or an event with 200001 if a rule blocks one.

    Values that are no strings, or are among the `old` ones, are skipped.
    """
    if here.snapshot.automod_rules:
        new = (each for each in texts if isinstance(each, str) and each not in old)
        caught = await _screen(here, channel, Submission.of(*new), TITLE_BLOCKED, edit=True)
        await act(here, here.who.user_id, caught, Place(channel))


async def _screen(
    here: InGuild, channel: Channel | None, submission: Submission, error: Error, *, edit: bool
) -> Sequence[Catch]:
    """Return the catches in a submission. If one of them blocks, take all actions and refuse."""
    caught = await _catches(here, channel, submission, edit=edit)
    for catch in caught:
        if (block := catch.rule.action(ActionType.BLOCK_MESSAGE)) is not None:
            await act(here, here.who.user_id, caught, Place(channel, blocked=True))
            timeouts = (each.rule.action(ActionType.TIMEOUT) for each in caught)
            why = {
                "trigger_type": catch.rule.trigger_type,
                "custom_message": block.custom_message,
                "matched_content": catch.match.content,
                "timeout_seconds": max((each.duration_s for each in timeouts if each), default=0),
            }
            raise Refused(error, {"message": block.custom_message or error.text, "automod": why})
    return caught


async def _catches(
    here: InGuild, channel: Channel | None, submission: Submission, *, edit: bool
) -> list[Catch]:
    member = here.member
    if not submission.parts or member is None or here.who.kind != "user":
        return []
    if sum(len(part.text) for part in submission.parts) > LONG_TEXT:
        await asyncio.to_thread(lambda: submission.readings)
    caught: list[Catch] = []
    for rule in here.snapshot.automod_rules.values():
        if not rule.enabled or rule.trigger_type == Trigger.MEMBER_PROFILE:
            continue
        match = None
        try:
            if rule.trigger_type in WITH_WORDS:
                # Nearly all texts are harmless, and then nobody needs to know about exemptions.
                found = await _find_words(here, rule, submission)
                match = (
                    found if found is not None and _applies(here, channel, member, rule) else None
                )
            elif _applies(here, channel, member, rule):
                match = await _find_spam(here, channel, member, rule, submission, edit=edit)
        except Exception as error:  # noqa: BLE001 - whatever fails, the text goes through
            await report_fault(here, rule, error)
        if match is not None:
            caught.append(Catch(rule, match, submission.text))
    return caught


def _applies(here: InGuild, channel: Channel | None, member: Member, rule: AutomodRule) -> bool:
    snapshot, user = here.snapshot, here.home.user(member.user_id)
    if is_exempt(rule, member, places_of(snapshot, channel) if channel else ()):
        return False
    return is_checked(snapshot, member, user, here.world.wall_ms())


async def _find_spam(
    here: InGuild,
    channel: Channel | None,
    member: Member,
    rule: AutomodRule,
    submission: Submission,
    *,
    edit: bool,
) -> Match | None:
    post = Post(
        submission=submission,
        author_id=member.user_id,
        joined_at_ms=member.joined_at_ms,
        channel_id=channel.id if channel else 0,
        wall_ms=here.world.wall_ms(),
        edit=edit,
        invites_elsewhere=rule.trigger_type == Trigger.SPAM
        and await invites_elsewhere(here, submission),
    )
    return match_post(rule, None, here.home.automod.recent, post)


async def _find_words(here: InGuild, rule: AutomodRule, submission: Submission) -> Match | None:
    watch, clock = here.home.automod, here.world.clock
    words = await watch.words(rule)
    began = clock.now()
    if began < watch.slow_until:
        match = await asyncio.to_thread(words.find, submission)
    else:
        match = words.find(submission)
    # Linear time can still be long, and one guild's patterns must not delay all others.
    if clock.now() - began > SLOW_S:
        watch.slow_until = began + 60
    return match


async def invites_elsewhere(here: InGuild, submission: Submission) -> bool:
    """Return whether a text has an invite link that does not lead into this guild."""
    for code in invite_codes(submission):
        if code.lower() != here.guild.vanity_code:
            invite = await here.world.directory.invite(code)
            if invite is None or invite.guild_id != here.guild.id:
                return True
    return False


async def screen_profile(here: InGuild, member: Member, *, renamed: bool = True) -> Member:
    """Return a member who is about to be saved: held back if a rule blocks their name, else free.

    Call this after a join, and after a change of names (`renamed`) or of roles.
    """
    if not here.snapshot.automod_rules and not member.holds:
        return member
    catch = await profile_catch(here, member)
    after = with_hold(member, catch)
    if catch is not None and (renamed or after != member):
        await act(here, member.user_id, [catch], None)
    return after


async def profile_catch(
    here: InGuild, member: Member, rules: Sequence[AutomodRule] | None = None
) -> Catch | None:
    """Return the catch in a member's names by the guild's rules, or by `rules`."""
    user = here.home.user(member.user_id)
    for rule in here.snapshot.automod_rules.values() if rules is None else rules:
        if not rule.enabled or rule.trigger_type != Trigger.MEMBER_PROFILE:
            continue
        try:
            catch = catch_profile(rule, await here.home.automod.words(rule), member, user)
        except Exception as error:  # noqa: BLE001 - whatever fails, the member stays free
            await report_fault(here, rule, error)
            continue
        if catch is not None and not is_exempt(rule, member):
            return catch if is_checked(here.snapshot, member, user, here.world.wall_ms()) else None
    return None


def with_hold(member: Member, catch: Catch | None) -> Member:
    """Return a member with automod's hold if the catch blocks them, and otherwise without."""
    if catch is not None and catch.rule.action(ActionType.BLOCK_INTERACTION):
        return replace(member, holds=member.holds | Hold.AUTOMOD, flags=member.flags | QUARANTINED)
    if not member.holds & Hold.AUTOMOD:
        return member
    return replace(member, holds=member.holds & ~Hold.AUTOMOD, flags=member.flags & ~QUARANTINED)
