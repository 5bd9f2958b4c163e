"""Takes the actions of automod's rules: alerts, timeouts, audit entries and events."""

import asyncio
import logging
from collections.abc import Sequence

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.audit_access import locate
from hearth.core.automod.rules import Catch
from hearth.core.automod.spam import THRESHOLD, score
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.events.automod import (
    ActionExecuted,
    Execution,
    ProfileActionExecuted,
    ReportsUpdate,
)
from hearth.core.events.guilds import AuditLogEntryCreate, GuildMemberUpdate
from hearth.core.events.messages import MessageCreate
from hearth.core.models.audit import AuditAction, AuditEntry
from hearth.core.models.automod import ActionType, AutomodRule, RuleAction, Trigger
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.members import Member
from hearth.core.models.messages import Message, MessageType
from hearth.core.models.reports import AUTOMOD_FAULT, Report
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.patch import Change
from hearth.core.permissions import P, has_message_access, resolve
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from hearth.core.text.unicode import truncate
from hearth.core.wire import timestamp
from hearth.world.gate import call
from hearth.world.scopes import InGuild

logger = logging.getLogger(__name__)

FAULT_PAUSE_S = 24 * 3600
"""Seconds between two reports about faults of the same rule."""

_AUDITED = {
    ActionType.BLOCK_MESSAGE: AuditAction.AUTO_MODERATION_BLOCK_MESSAGE,
    ActionType.SEND_ALERT: AuditAction.AUTO_MODERATION_FLAG_TO_CHANNEL,
    ActionType.TIMEOUT: AuditAction.AUTO_MODERATION_USER_COMMUNICATION_DISABLED,
    ActionType.BLOCK_INTERACTION: AuditAction.AUTO_MODERATION_QUARANTINE_USER,
}


class Place(Struct, frozen=True, gc=False):
    """The place of a caught text. Titles and blocked messages have no `message_id`."""

    channel: Channel | None
    """None for a text of the whole guild, such as a bio."""
    message_id: int | None = None
    blocked: bool = False

    @property
    def channel_id(self) -> int | None:
        """The ID of the channel, if there is one."""
        return self.channel and self.channel.id

    @property
    def secret(self) -> bool:
        """Whether only the members of a private thread may know the place."""
        return self.channel is not None and self.channel.type == ChannelType.PRIVATE_THREAD


class Timeout(Struct):
    """A timeout by a rule, with the options of its audit entry."""

    user_id: int
    duration_s: int
    options: dict[str, str]


async def act(here: InGuild, user_id: int, caught: Sequence[Catch], place: Place | None) -> None:
    """Take all actions of the rules that caught a user's text, or without `place` their name."""
    for catch in caught:
        for action in catch.rule.actions:
            try:
                await _take(here, user_id, catch, action, place)
            except Exception as error:  # noqa: BLE001 - the other actions still count
                await report_fault(here, catch.rule, error)


async def _take(
    here: InGuild, user_id: int, catch: Catch, action: RuleAction, place: Place | None
) -> None:
    rule, alert_id = catch.rule, None
    options = {
        "auto_moderation_rule_name": rule.name,
        "auto_moderation_rule_trigger_type": str(rule.trigger_type),
    }
    if place is not None and place.channel_id and not place.secret:
        options["channel_id"] = str(place.channel_id)
    if action.type == ActionType.SEND_ALERT:
        alert_id = await _alert(here, user_id, catch, action, place)
    if action.type == ActionType.TIMEOUT:
        await _time_out(here, rule, Timeout(user_id, action.duration_s, options))
    else:
        entry = _entry(here, user_id, ActionType(action.type), options)
        await here.world.write([entry])
        here.tell([AuditLogEntryCreate(entry)])
    done = Execution(
        rule_id=rule.id,
        trigger_type=rule.trigger_type,
        action=action,
        user_id=user_id,
        channel_id=None if place is None else place.channel_id,
        message_id=None if place is None else place.message_id,
        alert_id=alert_id,
        content=catch.text,
        keyword=catch.match.keyword,
        matched_content=catch.match.content,
    )
    if place is None or place.channel_id is None:
        here.tell([ProfileActionExecuted(done)])
    elif not place.secret or here.snapshot.channel(place.channel_id) is not None:
        here.tell([ActionExecuted(done)])


def _entry(
    here: InGuild,
    user_id: int,
    kind: ActionType,
    options: dict[str, str],
    change: Change | None = None,
) -> AuditEntry:
    """Return the audit entry of an action. As on Discord, the caught user is its actor too."""
    entry = AuditEntry(
        id=here.world.make_id(),
        guild_id=here.guild.id,
        user_id=user_id,
        action_type=_AUDITED[kind],
        target_id=user_id,
        changes=None if change is None else msgspec.json.encode([change.object()]),
        options=msgspec.json.encode(options),
    )
    return locate(here.snapshot, entry)


# Alerts


async def _alert(
    here: InGuild, user_id: int, catch: Catch, action: RuleAction, place: Place | None
) -> int:
    """Post an alert as Discord does, as a system message of the caught user; return its ID."""
    if action.channel_id not in here.snapshot.channels:
        raise LookupError("The channel for its alerts was deleted.")
    rule, match = catch.rule, catch.match
    quoted = place is None or _may_quote(here, rule, place)
    timeout = rule.action(ActionType.TIMEOUT)
    held = rule.action(ActionType.BLOCK_INTERACTION) is not None
    fields: dict[str, object] = {
        "rule_name": rule.name,
        "decision_outcome": "blocked" if held or (place and place.blocked) else "flagged",
        "trigger_type": rule.trigger_type,
        "timeout_duration": timeout and timeout.duration_s,
    }
    if quoted:
        fields |= {
            "channel_id": place and place.channel_id,
            "flagged_message_id": place and place.message_id,
            "keyword": match.keyword,
            "keyword_matched_content": match.content,
            "folded": match.folded and "true",
            "signs": " ".join(match.signs),
            "score": rule.trigger_type == Trigger.SPAM and f"{score(match.signs)}/{THRESHOLD}",
        }
    embed = {
        "type": "auto_moderation_message",
        **({"description": truncate(catch.text, 4096)} if quoted else {}),
        "fields": [
            {"name": name, "value": str(value)[:1024], "inline": False}
            for name, value in fields.items()
            if value
        ],
    }
    message = Message(
        id=here.world.make_id(),
        channel_id=action.channel_id or 0,
        author_id=user_id,
        type=MessageType.AUTO_MODERATION_ACTION,
        content="",
        embeds=msgspec.json.encode([embed]),
    )
    entry = Entry(Kind.CREATE, message.channel_id, message.id, encode(message))
    await here.world.post(here.home, entry, MessageCreate(message))
    return message.id


def _may_quote(here: InGuild, rule: AutomodRule, place: Place) -> bool:
    """Return whether an alert may show a text and its place.

    A rule must not copy a channel for somebody who cannot read it, and never a private thread.
    """
    if place.channel is None:
        return True
    snapshot = here.snapshot
    anybody = Member(guild_id=rule.guild_id, user_id=0, joined_at_ms=0)
    editor = snapshot.members.get(rule.editor_id, anybody)
    bits = resolve(snapshot, editor, place.channel, here.world.wall_ms())
    return not place.secret and has_message_access(snapshot, editor, place.channel, bits)


# Timeouts


async def _time_out(here: InGuild, rule: AutomodRule, wanted: Timeout) -> None:
    async def commit() -> None:
        at = {"guild_id": rule.guild_id}
        try:
            await call(here.world, OPERATIONS["time_out_caught"], SYSTEM, at, wanted)
        except Refused as refused:
            await report_fault(here, rule, refused)

    task = here.world.tasks.start(commit(), name="automod-timeout")
    # The caller may hold the lock itself, such as for a new thread. The timeout follows then.
    if not here.home.busy.turn.locked():
        await asyncio.shield(task)


@operation(name="time_out_caught", commits=True)
async def time_out_caught(here: InGuild, body: Timeout) -> None:
    """Time out a member whom a rule has caught. A longer timeout stays."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    member, wall_ms = here.snapshot.members.get(body.user_id), here.world.wall_ms()
    if member is None or resolve(here.snapshot, member, None, wall_ms) & P.ADMINISTRATOR:
        return
    old_ms, until_ms = member.communication_disabled_until_ms, wall_ms + 1000 * body.duration_s
    if until_ms > max(old_ms or 0, wall_ms):
        after = replace(member, communication_disabled_until_ms=until_ms)
        old = None if old_ms is None else timestamp(old_ms)
        change = Change("communication_disabled_until", old, timestamp(until_ms))
        entry = _entry(here, member.user_id, ActionType.TIMEOUT, body.options, change)
        tell = [GuildMemberUpdate(after), AuditLogEntryCreate(entry)]
        await here.commit(save=[after, entry], tell=tell)


# Faults


async def report_fault(here: InGuild, rule: AutomodRule, error: Exception) -> None:
    """Put the fault of a rule into the moderators' queue of reports, once a day. Never raises."""
    faults, now = here.home.automod.faults, here.world.clock.now()
    if now < faults.get(rule.id, -FAULT_PAUSE_S) + FAULT_PAUSE_S:
        return
    faults[rule.id] = now
    # The text of an error could quote a message, so the log has only its type.
    logger.warning(
        "automod rule failed guild=%d rule=%d error=%s",
        rule.guild_id,
        rule.id,
        type(error).__name__,
    )
    explained = type(error) in (LookupError, RuntimeError, Refused)
    report = Report(
        id=here.world.make_id(),
        guild_id=rule.guild_id,
        reporter_id=None,
        user_id=None,
        category=AUTOMOD_FAULT,
        names=(rule.name,),
        comment=str(error)[:1000] if explained else type(error).__name__,
    )
    try:
        await here.world.write([report])
    except Exception:  # noqa: BLE001 - the database may be the fault itself
        faults[rule.id] = now - FAULT_PAUSE_S + 60  # Try again with a fault after a minute.
    else:
        here.tell([ReportsUpdate()])
