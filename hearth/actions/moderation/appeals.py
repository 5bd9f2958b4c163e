"""Ban appeals, and each user's view of their own bans and reports."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.moderation.notices import load_notices
from hearth.actions.moderation.reports import my_report_object, optional_user_object
from hearth.core.cooldowns import cooldown_left_ms
from hearth.core.errors import (
    CASE_DECIDED,
    NO_APPEAL,
    UNAUTHORIZED,
    UNKNOWN_BAN,
    UNKNOWN_CASE,
    USERS_ONLY,
    ApiError,
    invalid_form,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.events import GuildBanRemove
from hearth.core.idempotency import Action
from hearth.core.ids import MAX_ID
from hearth.core.moderation.events import AppealsUpdate, CasesUpdate
from hearth.core.moderation.reports.models import (
    OPEN,
    Appeal,
    AppealCreate,
    AppealDecision,
    AppealObject,
    MyAppealObject,
    MyBanObject,
    MyCasesObject,
    QueueQuery,
    Report,
    case_fields,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.users.models import user_object
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope, HumanScope

APPEAL_COOLDOWN_MS = 30 * 24 * 3_600_000
"""How long a user must wait to appeal again after a denial."""

ACCEPTED, DENIED = "accepted", "denied"


class NonMemberScope(GuildScope):
    """Admits users who need not be members of `guild_id`, with no permissions there."""

    def authorize(self) -> None:
        if self.caller.kind != "user":
            raise ApiError(USERS_ONLY if self.caller.kind == "bot" else UNAUTHORIZED)
        snapshot = self.aggregate.snapshot
        if snapshot is None or snapshot.guild is None:
            raise ApiError(UNKNOWN_BAN)
        self.snapshot, self.member, self._permissions = snapshot, None, 0


# User operations


@operation("GET", "/users/@me/cases", rate=Rate(20, per=10), extension=True)
async def get_my_cases(scope: HumanScope) -> MyCasesObject:
    """Return the caller's reports with their outcomes, bans with their appeals, and notices."""
    return await get_user_cases(scope.runtime, scope.caller.user_id)


async def get_user_cases(runtime: Runtime, user_id: int) -> MyCasesObject:
    """Return a user's reports, bans and notices. Bans lifted on appeal stay listed for 30 days."""
    metadata, wall_ms = runtime.metadata, runtime.wall_ms()
    reports, bans = (
        await metadata.list_reports_by_user(user_id),
        await metadata.list_user_bans(user_id),
    )
    appeals = await metadata.list_appeals_by_user(user_id)
    banned = {ban.guild_id for ban in bans}
    lifted = {
        appeal.guild_id: appeal
        for appeal in reversed(appeals)
        if appeal.state == ACCEPTED and appeal.guild_id not in banned
        if not appeal.seen or (appeal.decided_at_ms or 0) > wall_ms - APPEAL_COOLDOWN_MS
    }
    reported_in = {report.guild_id for report in reports if report.guild_id}
    names = await metadata.get_guild_names([*reported_in, *banned, *lifted])
    entries = [
        *((None, case.guild_id, case) for case in lifted.values()),
        *((ban, ban.guild_id, _latest_appeal(appeals, ban)) for ban in bans),
    ]
    return MyCasesObject(
        reports=[
            my_report_object(report, names.get(report.guild_id or 0, "")) for report in reports
        ],
        bans=[
            MyBanObject(
                guild_id=str(guild_id),
                guild_name=names.get(guild_id, ""),
                reason=ban.reason if ban is not None and ban.reason_shown else None,
                lifted=ban is None,
                appeal=None if appeal is None else my_appeal_object(appeal),
                can_appeal=ban is not None and _can_appeal(appeal, wall_ms),
            )
            for ban, guild_id, appeal in entries
        ],
        notices=await load_notices(runtime, user_id),
    )


@operation("POST", "/users/@me/cases/ack", rate=Rate(20, per=10), extension=True)
async def ack_my_cases(scope: HumanScope) -> None:
    """Mark the outcomes of the caller's reports and appeals as read."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    unseen = await _list_unseen(runtime, caller_id)
    direct = [replace(case, seen=True) for case in unseen if case.guild_id is None]
    ids = " ".join(str(case.id) for case in unseen)
    steps = [
        Step("mark_cases_seen", {"guild_id": guild_id, "user_id": caller_id, "ids": ids})
        for guild_id in {case.guild_id for case in unseen if case.guild_id}
    ]
    if unseen:
        async with follow_up(scope, *steps) as entries:
            events = [CasesUpdate(caller_id)] if direct else []
            await runtime.write([*direct, *entries], events=events)


@operation(lock="call")
async def mark_cases_seen(scope: GuildScope, user_id: int) -> None:
    """Mark a user's case outcomes in one guild as read, under the same lock as decisions."""
    unseen = await _list_unseen(scope.runtime, user_id)
    if ids := str(scope.params.get("ids", "")).split():  # A retry must not hide later outcomes.
        unseen = [case for case in unseen if str(case.id) in ids]
    seen = [replace(case, seen=True) for case in unseen if case.guild_id == scope.guild.id]
    await scope.runtime.write(seen, events=[CasesUpdate(user_id)])


async def _list_unseen(runtime: Runtime, user_id: int) -> list[Report | Appeal]:
    cases = [
        *await runtime.metadata.list_reports_by_user(user_id),
        *await runtime.metadata.list_appeals_by_user(user_id),
    ]
    return [case for case in cases if case.state != OPEN and not case.seen]


@operation(
    "POST",
    "/guilds/{guild_id}/appeals",
    lock="call",
    rate=Rate(5, per=60),
    extension=True,
    retry=Action(),
)
async def appeal_ban(scope: NonMemberScope, body: AppealCreate) -> MyAppealObject:
    """Ask a guild's moderators to lift the caller's ban."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    bans = await runtime.metadata.bans_for_users(scope.guild.id, [caller_id])
    if not bans:
        raise ApiError(UNKNOWN_BAN)
    last = _latest_appeal(await runtime.metadata.list_appeals_by_user(caller_id), bans[0])
    text = body.text.strip()
    if last is not None and last.decided_at_ms is None and last.text == text:
        return my_appeal_object(last)  # The request is a retry.
    if not _can_appeal(last, runtime.wall_ms()):
        raise ApiError(NO_APPEAL)
    if not text:
        raise invalid_form((("text",), "BASE_TYPE_REQUIRED", "This field is required"))
    appeal = Appeal(
        id=runtime.make_id(),
        guild_id=scope.guild.id,
        user_id=caller_id,
        ban_id=bans[0].id,
        text=text,
    )
    await scope.commit(store_only=[appeal], events=[AppealsUpdate()])
    return my_appeal_object(appeal)


def _latest_appeal(appeals: Sequence[Appeal], ban: Ban) -> Appeal | None:
    """Return the user's most recent appeal against this ban."""
    return next((e for e in appeals if (e.guild_id, e.ban_id) == (ban.guild_id, ban.id)), None)


def _can_appeal(last: Appeal | None, wall_ms: int) -> bool:
    # After an accepted appeal, the ban stands only if someone has undone the decision.
    if last is None or last.state == ACCEPTED:
        return True
    if last.decided_at_ms is None:
        return False
    return not cooldown_left_ms(last.decided_at_ms, APPEAL_COOLDOWN_MS, wall_ms)


def my_appeal_object(appeal: Appeal) -> MyAppealObject:
    """Serialize an appeal for its author."""
    return MyAppealObject(**case_fields(appeal), text=appeal.text, seen=appeal.seen)


# Moderator operations


@operation("GET", "/guilds/{guild_id}/appeals", needs=P.BAN_MEMBERS, extension=True)
async def list_appeals(scope: GuildScope, query: QueueQuery) -> list[AppealObject]:
    """Return the open or decided appeals of a guild, newest first."""
    return await load_appeals(scope.runtime, scope.guild.id, query)


async def load_appeals(
    runtime: Runtime, guild_id: int | None, query: QueueQuery
) -> list[AppealObject]:
    """Return a page of a guild's appeals, or of all appeals if `guild_id` is None."""
    before = MAX_ID if query.before is None else query.before
    return await _serialize_appeals(
        runtime, await runtime.metadata.list_appeals(guild_id, query.limit, before, query.decided)
    )


@operation(
    "PATCH",
    "/guilds/{guild_id}/appeals/{appeal_id}",
    needs=P.BAN_MEMBERS,
    lock="call",
    extension=True,
)
async def decide_appeal(scope: GuildScope, appeal_id: int, body: AppealDecision) -> AppealObject:
    """Accept an appeal, which lifts the ban, or deny it. A denied appeal can still be accepted."""
    runtime = scope.runtime
    appeal = await runtime.metadata.get_appeal(appeal_id)
    if appeal is None or appeal.guild_id != scope.guild.id:
        raise ApiError(UNKNOWN_CASE)
    ban = await _get_active_ban(runtime, appeal)
    if ban is None or appeal.state in (ACCEPTED, body.state):
        raise ApiError(CASE_DECIDED)
    if _latest_appeal(await runtime.metadata.list_appeals_by_user(ban.user_id), ban) != appeal:
        raise ApiError(CASE_DECIDED)
    decided = replace(
        appeal,
        state=body.state,
        answer=body.answer.strip(),
        moderator_id=scope.caller.user_id or None,
        decided_at_ms=runtime.wall_ms(),
        seen=False,
    )
    await runtime.load_users([ban.user_id])
    events: list[Event] = [AppealsUpdate(), CasesUpdate(ban.user_id)]
    if body.state == ACCEPTED:
        # Other processes need the user for GUILD_BAN_REMOVE.
        scope.publish((), save=[runtime.user(ban.user_id)])
        scope.reason = scope.reason or "Appeal accepted"
        audit = AuditDraft(AuditAction.MEMBER_BAN_REMOVE, ban.user_id)
        events.append(GuildBanRemove(ban))
        await scope.commit(delete=[ban], store_only=[decided], audit=[audit], events=events)
    else:
        audit = AuditDraft(
            AuditAction.MEMBER_UPDATE, ban.user_id, [FieldChange("appeal", OPEN, DENIED)]
        )
        await scope.commit(store_only=[decided], audit=[audit], events=events)
    return (await _serialize_appeals(runtime, [decided]))[0]


async def _get_active_ban(runtime: Runtime, appeal: Appeal) -> Ban | None:
    """Return the appealed ban, if it is still in effect."""
    bans = await runtime.metadata.bans_for_users(appeal.guild_id, [appeal.user_id])
    return next((ban for ban in bans if ban.id == appeal.ban_id), None)


async def _serialize_appeals(runtime: Runtime, appeals: Sequence[Appeal]) -> list[AppealObject]:
    await runtime.load_users(
        {i for appeal in appeals for i in (appeal.user_id, appeal.moderator_id) if i}
    )
    names = await runtime.metadata.get_guild_names([*{appeal.guild_id for appeal in appeals}])
    return [
        AppealObject(
            **case_fields(appeal),
            text=appeal.text,
            user=user_object(runtime.user(appeal.user_id)),
            moderator=optional_user_object(runtime, appeal.moderator_id),
            guild_name=names.get(appeal.guild_id, ""),
            ban_reason=ban.reason if (ban := await _get_active_ban(runtime, appeal)) else None,
        )
        for appeal in appeals
    ]
