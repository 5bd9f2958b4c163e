"""Automod actions: alerts, timeouts, audit entries and events."""

import asyncio
import logging
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager, suppress

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.audit import has_member_update
from hearth.actions.messages.render import try_fetch_message
from hearth.actions.messages.system_messages import find_posted, step_nonce
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.audit_log_access import with_entry_channel
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.events import AuditLogEntryCreate, GuildMemberUpdate
from hearth.core.guilds.members import Member
from hearth.core.guilds.readers import has_other_readers
from hearth.core.messages.events import MessageCreate
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message, MessageType
from hearth.core.messages.record import encode_record
from hearth.core.moderation.automod.models import ActionType, AutomodRule, RuleAction, Trigger
from hearth.core.moderation.automod.rules import Violation
from hearth.core.moderation.automod.spam import SPAM_THRESHOLD, spam_score
from hearth.core.moderation.events import (
    ActionExecuted,
    AutomodExecution,
    ProfileActionExecuted,
    ReportsUpdate,
)
from hearth.core.moderation.reports.models import AUTOMOD_FAULT, Report
from hearth.core.operations import SYSTEM, operation
from hearth.core.outbox import OutboxEntry, SealedBody
from hearth.core.patch import FieldChange
from hearth.core.permissions import P, has_message_access, resolve_permissions
from hearth.core.serialization import timestamp
from hearth.core.text.unicode import truncate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import is_retry, seal_body, unseal_body
from hearth.runtime.moderation.age_gate import RESTRICTED_ALERT_FIELD
from hearth.runtime.outbox import Step
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import GuildScope

logger = logging.getLogger(__name__)

ERROR_REPORT_INTERVAL_S = 24 * 3600
"""Minimum time between error reports for the same rule."""

_AUDIT_ACTIONS = {
    ActionType.BLOCK_MESSAGE: AuditAction.AUTO_MODERATION_BLOCK_MESSAGE,
    ActionType.SEND_ALERT: AuditAction.AUTO_MODERATION_FLAG_TO_CHANNEL,
    ActionType.TIMEOUT: AuditAction.AUTO_MODERATION_USER_COMMUNICATION_DISABLED,
    ActionType.BLOCK_INTERACTION: AuditAction.AUTO_MODERATION_QUARANTINE_USER,
}


class ViolationLocation(Struct, frozen=True, gc=False):
    """Where a violation occurred. Titles and blocked messages have no `message_id`."""

    channel: Channel | None
    """None for guild-wide text, such as a bio."""
    message_id: int | None = None
    blocked: bool = False
    edited_at_ms: int = 0
    is_name: bool = False
    """Whether the text is a character's name. Its alert is erased like one about a profile."""

    @property
    def channel_id(self) -> int | None:
        """The ID of the channel, if there is one."""
        return self.channel and self.channel.id

    @property
    def is_private(self) -> bool:
        """Whether the location is a private thread, which only its members may know about."""
        return self.channel is not None and self.channel.type == ChannelType.PRIVATE_THREAD


class AutomodTimeout(Struct):
    """A timeout by a rule, with the options of its audit entry."""

    user_id: int
    duration_s: int
    options: dict[str, str]
    audit_id: int = 0


class PendingAction(Struct):
    """One action for a violation. It is done once its audit entry exists."""

    audit_id: int
    at_ms: int
    user_id: int
    violation: Violation
    action: RuleAction
    location: ViolationLocation | None


async def execute_actions(
    scope: GuildScope,
    user_id: int,
    violations: Sequence[Violation],
    location: ViolationLocation | None,
) -> None:
    """Run the actions for a user's violations. `location` is None for a profile violation."""
    async with executing_after(scope, user_id, violations, location):
        pass


# On a crash: an outbox entry repeats the step.
@asynccontextmanager
async def executing_after(
    scope: GuildScope,
    user_id: int,
    violations: Sequence[Violation],
    location: ViolationLocation | None,
) -> AsyncGenerator[None]:
    """Store the actions before a block that saves the message or member; run them after it."""
    runtime, now = scope.runtime, scope.runtime.wall_ms()
    actions = [
        PendingAction(runtime.make_id(), now, user_id, _without_lists(violation), action, location)
        for violation in violations
        for action in violation.rule.actions
    ]
    entries: list[OutboxEntry] = []
    # Merely blocking a message changes nothing, and must stay cheap during a flood.
    if any(each.action.type != ActionType.BLOCK_MESSAGE for each in actions):
        bodies = (seal_body(runtime, each) for each in actions)
        steps = [Step("resume_automod_action", {"guild_id": scope.guild.id}, b) for b in bodies]
        entries = runtime.outbox.claim(scope.guild.id, steps)
    with runtime.outbox.attempt(entries):
        if entries:
            with best_effort("outbox entry"):
                await runtime.write(entries)
        yield
        for pending in actions:
            work = _try_action(scope, pending, [entries.pop(0)] if entries else [])
            if pending.action.type != ActionType.TIMEOUT:
                await work
                continue
            task = runtime.tasks.start(work, name="automod-timeout")
            # Waiting would deadlock if the caller holds the lock, as when it creates a thread.
            if not scope.aggregate.call_state.lock.locked():
                await asyncio.shield(task)


def _without_lists(violation: Violation) -> Violation:
    return replace(violation, rule=replace(violation.rule, keywords=(), patterns=(), allow_list=()))


async def _try_action(
    scope: GuildScope, pending: PendingAction, entries: list[OutboxEntry]
) -> None:
    try:
        with scope.runtime.outbox.attempt(entries):
            await _execute_action(scope, pending)
    except Exception as error:  # noqa: BLE001 - the other actions still count
        await report_rule_error(scope, pending.violation.rule, error)
    else:
        scope.runtime.outbox.finish(entries)


@operation()
async def resume_automod_action(scope: GuildScope, body: SealedBody) -> None:
    """Run an interrupted action, unless it is done, or its member, message or edit is missing."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    runtime, pending = scope.runtime, unseal_body(scope.runtime, body, PendingAction)
    id, location = pending.audit_id, pending.location
    is_done = await runtime.metadata.audit_entries(scope.guild.id, 1, after=id - 1, before=id + 1)
    if is_done or pending.user_id not in scope.snapshot.members:
        return
    if location and location.channel_id and location.message_id:
        message = await try_fetch_message(runtime, location.channel_id, location.message_id)
        if message is None or (message.edited_at_ms or 0) < location.edited_at_ms:
            return
    if pending.action.type == ActionType.TIMEOUT:
        rule = scope.snapshot.automod_rules.get(pending.violation.rule.id)
        if not (rule and rule.enabled and rule.find_action(ActionType.TIMEOUT)):
            return
    await runtime.load_users([pending.user_id])
    with suppress(LookupError):  # The channel for alerts is gone.
        await _execute_action(scope, pending)


# On a crash: an outbox entry repeats the step.
async def _execute_action(scope: GuildScope, pending: PendingAction) -> None:
    violation, action, location = pending.violation, pending.action, pending.location
    user_id, rule, alert_id = pending.user_id, violation.rule, None
    options = {
        "auto_moderation_rule_name": rule.name,
        "auto_moderation_rule_trigger_type": str(rule.trigger_type),
    }
    if location is not None and location.channel_id and not location.is_private:
        options["channel_id"] = str(location.channel_id)
    if action.type == ActionType.SEND_ALERT:
        alert_id = await _post_alert(scope, pending)
    if action.type == ActionType.TIMEOUT:
        late_s = max(0, scope.runtime.wall_ms() - pending.at_ms) // 1000 if is_retry(scope) else 0
        timeout = AutomodTimeout(user_id, action.duration_s - late_s, options, pending.audit_id)
        params = {"guild_id": rule.guild_id, "is_retry": int(is_retry(scope))}
        await dispatch(scope.runtime, time_out_caught, SYSTEM, params, timeout)
    else:
        entry = _audit_entry(scope, pending.audit_id, user_id, ActionType(action.type), options)
        await scope.runtime.write([entry])
        scope.publish([AuditLogEntryCreate(entry)])
    execution = AutomodExecution(
        rule_id=rule.id,
        trigger_type=rule.trigger_type,
        action=action,
        user_id=user_id,
        channel_id=None if location is None else location.channel_id,
        message_id=None if location is None else location.message_id,
        alert_id=alert_id,
        content=violation.text,
        keyword=violation.match.keyword,
        matched_content=violation.match.content,
    )
    if location is None or location.channel_id is None:
        scope.publish([ProfileActionExecuted(execution)])
    elif not location.is_private or scope.snapshot.channel(location.channel_id) is not None:
        scope.publish([ActionExecuted(execution)])


def _audit_entry(
    scope: GuildScope,
    id: int,
    user_id: int,
    kind: ActionType,
    options: dict[str, str],
    change: FieldChange | None = None,
) -> AuditEntry:
    """Build an action's audit entry. As on Discord, the offender is also its actor."""
    entry = AuditEntry(
        id=id or scope.runtime.make_id(),
        guild_id=scope.guild.id,
        user_id=user_id,
        action_type=_AUDIT_ACTIONS[kind],
        target_id=user_id,
        changes=None if change is None else msgspec.json.encode([change.to_json()]),
        options=msgspec.json.encode(options),
    )
    return with_entry_channel(scope.snapshot, entry)


# Alerts


async def _post_alert(scope: GuildScope, pending: PendingAction) -> int:
    """Post an alert and return its ID. As on Discord, the offender is its author."""
    violation, action, location = pending.violation, pending.action, pending.location
    alert_channel = scope.snapshot.channels.get(action.channel_id or 0)
    if alert_channel is None:
        raise LookupError("The channel for its alerts was deleted.")
    rule, match = violation.rule, violation.match
    quoted = location is None or _can_quote(scope, rule, location, alert_channel)
    timeout = rule.find_action(ActionType.TIMEOUT)
    blocks_interaction = rule.find_action(ActionType.BLOCK_INTERACTION) is not None
    fields: dict[str, object] = {
        "rule_name": rule.name,
        "decision_outcome": "blocked"
        if blocks_interaction or (location and location.blocked)
        else "flagged",
        "trigger_type": rule.trigger_type,
        "timeout_duration": timeout and timeout.duration_s,
    }
    if quoted:
        fields |= {
            "channel_id": location and not location.is_name and location.channel_id,
            "flagged_message_id": location and location.message_id,
            "keyword": match.keyword,
            "keyword_matched_content": match.content,
            "folded": match.folded and "true",
            "signs": " ".join(match.signs),
            "score": rule.trigger_type == Trigger.SPAM
            and f"{spam_score(match.signs)}/{SPAM_THRESHOLD}",
        }
        if location and location.channel and scope.snapshot.is_age_restricted(location.channel.id):
            fields[RESTRICTED_ALERT_FIELD] = "true"
    embed = {
        "type": "auto_moderation_message",
        **({"description": truncate(violation.text, 4096)} if quoted else {}),
        "fields": [
            {"name": name, "value": str(value)[:1024], "inline": False}
            for name, value in fields.items()
            if value
        ],
    }
    draft = Message(
        id=pending.audit_id,
        channel_id=alert_channel.id,
        author_id=pending.user_id,
        type=MessageType.AUTO_MODERATION_ACTION,
        content="",
        embeds=msgspec.json.encode([embed]),
    )
    nonce = step_nonce(pending.audit_id)
    if is_retry(scope) and (posted_id := await find_posted(scope, draft, nonce)):
        return posted_id
    message = replace(draft, id=scope.runtime.make_id())
    entry = LogEntry(
        EntryKind.CREATE, message.channel_id, message.id, encode_record(message), nonce=nonce
    )
    await scope.runtime.append(scope.aggregate, entry, MessageCreate(message))
    return message.id


def _can_quote(
    scope: GuildScope, rule: AutomodRule, location: ViolationLocation, alert_channel: Channel
) -> bool:
    """Return whether an alert may quote the text and its location.

    A rule must never leak a private thread, or a channel that its editor or a reader of its
    alerts cannot read.
    """
    if location.channel is None:
        return True
    snapshot = scope.snapshot
    roleless = Member(guild_id=rule.guild_id, user_id=0, joined_at_ms=0)
    editor = snapshot.members.get(rule.editor_id, roleless)
    bits = resolve_permissions(snapshot, editor, location.channel, scope.runtime.wall_ms())
    if location.is_private or not has_message_access(snapshot, editor, location.channel, bits):
        return False
    return not has_other_readers(snapshot, alert_channel, source=location.channel)


# Timeouts


@operation(lock="call")
async def time_out_caught(scope: GuildScope, body: AutomodTimeout) -> None:
    """Time out a member for an automod violation. A longer timeout is not shortened."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    if is_retry(scope) and await has_member_update(
        scope, "communication_disabled_until", after=body.audit_id, user_id=body.user_id
    ):
        return  # A moderator has decided since.
    member, wall_ms = scope.snapshot.members.get(body.user_id), scope.runtime.wall_ms()
    if (
        member is None
        or resolve_permissions(scope.snapshot, member, None, wall_ms) & P.ADMINISTRATOR
    ):
        return
    old_ms, until_ms = member.communication_disabled_until_ms, wall_ms + 1000 * body.duration_s
    if until_ms > max(old_ms or 0, wall_ms):
        after = replace(member, communication_disabled_until_ms=until_ms)
        old = None if old_ms is None else timestamp(old_ms)
        change = FieldChange("communication_disabled_until", old, timestamp(until_ms))
        entry = _audit_entry(
            scope, body.audit_id, member.user_id, ActionType.TIMEOUT, body.options, change
        )
        events = [GuildMemberUpdate(after), AuditLogEntryCreate(entry)]
        await scope.commit(save=[after, entry], events=events)


# Rule errors


async def report_rule_error(scope: GuildScope, rule: AutomodRule, error: Exception) -> None:
    """Report a failing rule to the moderation queue, at most daily. Never raises."""
    faults, now = scope.aggregate.automod.error_reported_at, scope.runtime.clock.now()
    if now < faults.get(rule.id, -ERROR_REPORT_INTERVAL_S) + ERROR_REPORT_INTERVAL_S:
        return
    faults[rule.id] = now
    # The text of an error could quote a message, so the log has only its type.
    logger.warning(
        "automod rule failed guild=%d rule=%d error=%s",
        rule.guild_id,
        rule.id,
        type(error).__name__,
    )
    explained = type(error) in (LookupError, RuntimeError, ApiError)
    report = Report(
        id=scope.runtime.make_id(),
        guild_id=rule.guild_id,
        reporter_id=None,
        user_id=None,
        category=AUTOMOD_FAULT,
        names=(rule.name,),
        comment=str(error)[:1000] if explained else type(error).__name__,
    )
    try:
        await scope.runtime.write([report])
    except Exception:  # noqa: BLE001 - the database may be the fault itself
        faults[rule.id] = now - ERROR_REPORT_INTERVAL_S + 60  # Allow another report in a minute.
    else:
        scope.publish([ReportsUpdate()])
