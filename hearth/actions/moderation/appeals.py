"""Appeals against bans, and each person's view of their own bans and reports."""

from collections.abc import Sequence
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.moderation.reports import my_report_object, person
from hearth.core.errors import (
    CASE_DECIDED,
    NO_APPEAL,
    UNAUTHORIZED,
    UNKNOWN_BAN,
    UNKNOWN_CASE,
    USERS_ONLY,
    Refused,
    invalid_form,
)
from hearth.core.events.automod import AppealsUpdate, CasesUpdate
from hearth.core.events.base import Event
from hearth.core.events.guilds import GuildBanRemove
from hearth.core.ids import MAX_ID
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.bans import Ban
from hearth.core.models.reports import (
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
from hearth.core.models.users import user_object
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.world.gate import call
from hearth.world.scopes import AsPerson, Audit, InGuild
from hearth.world.world import World

AGAIN_MS = 30 * 24 * 3_600_000
"""Time after a denial from which a person can appeal again."""

ACCEPTED, DENIED = "accepted", "denied"


class AtGuild(InGuild):
    """For people outside the guild `guild_id`. They have no permissions there."""

    def admit(self) -> None:
        if self.who.kind != "user":
            raise Refused(USERS_ONLY if self.who.kind == "bot" else UNAUTHORIZED)
        snapshot = self.home.snapshot
        if snapshot is None or snapshot.guild is None:
            raise Refused(UNKNOWN_BAN)
        self.snapshot, self.member, self._permissions = snapshot, None, 0


# Operations of the people concerned


@operation("GET", "/users/@me/cases", rate=Rate(20, per=10))
async def get_my_cases(here: AsPerson) -> MyCasesObject:
    """Return the caller's reports with their outcomes, and bans with their appeals."""
    return await cases_of(here.world, here.who.user_id)


async def cases_of(world: World, user_id: int) -> MyCasesObject:
    """Return a person's reports and bans. A ban that an appeal has lifted stays for 30 days."""
    directory, wall_ms = world.directory, world.wall_ms()
    reports, bans = await directory.reports_by(user_id), await directory.bans_of(user_id)
    appeals = await directory.appeals_by(user_id)
    banned = {each.guild_id for each in bans}
    lifted = {
        each.guild_id: each
        for each in reversed(appeals)
        if each.state == ACCEPTED and each.guild_id not in banned
        if not each.seen or (each.decided_at_ms or 0) > wall_ms - AGAIN_MS
    }
    reported_in = {each.guild_id for each in reports if each.guild_id}
    names = await directory.guild_names([*reported_in, *banned, *lifted])
    shown = [
        *((None, each.guild_id, each) for each in lifted.values()),
        *((ban, ban.guild_id, _newest(appeals, ban)) for ban in bans),
    ]
    return MyCasesObject(
        reports=[my_report_object(each, names.get(each.guild_id or 0, "")) for each in reports],
        bans=[
            MyBanObject(
                guild_id=str(guild_id),
                guild_name=names.get(guild_id, ""),
                reason=ban.reason if ban is not None and ban.reason_shown else None,
                lifted=ban is None,
                appeal=None if appeal is None else my_appeal_object(appeal),
                can_appeal=ban is not None and _can_appeal(appeal, wall_ms),
            )
            for ban, guild_id, appeal in shown
        ],
    )


@operation("POST", "/users/@me/cases/ack", rate=Rate(20, per=10))
async def ack_my_cases(here: AsPerson) -> None:
    """Mark the outcomes of the caller's reports and appeals as read."""
    world, me = here.world, here.who.user_id
    unseen = await _unseen(world, me)
    if direct := [replace(case, seen=True) for case in unseen if case.guild_id is None]:
        await world.write(direct)
    for guild_id in {case.guild_id for case in unseen if case.guild_id}:
        with suppress(Refused):  # The guild was deleted meanwhile. Or the outcome stays unread.
            at = {"guild_id": guild_id, "user_id": me}
            await call(world, OPERATIONS["mark_cases_seen"], SYSTEM, at)
    if unseen:
        here.tell([CasesUpdate(me)])


@operation(name="mark_cases_seen", commits=True)
async def mark_cases_seen(here: InGuild, user_id: int) -> None:
    """Mark a person's outcomes in one guild as read, under the lock that decisions take."""
    unseen = await _unseen(here.world, user_id)
    await here.world.write([replace(e, seen=True) for e in unseen if e.guild_id == here.guild.id])


async def _unseen(world: World, user_id: int) -> list[Report | Appeal]:
    cases = [*await world.directory.reports_by(user_id), *await world.directory.appeals_by(user_id)]
    return [each for each in cases if each.state != OPEN and not each.seen]


@operation("POST", "/guilds/{guild_id}/appeals", commits=True, rate=Rate(5, per=60))
async def appeal_ban(here: AtGuild, body: AppealCreate) -> MyAppealObject:
    """Ask a guild's moderators to lift the caller's ban."""
    world, me = here.world, here.who.user_id
    bans = await world.directory.bans_among(here.guild.id, [me])
    if not bans:
        raise Refused(UNKNOWN_BAN)
    if not _can_appeal(_newest(await world.directory.appeals_by(me), bans[0]), world.wall_ms()):
        raise Refused(NO_APPEAL)
    if not (text := body.text.strip()):
        raise invalid_form((("text",), "BASE_TYPE_REQUIRED", "This field is required"))
    appeal = Appeal(
        id=world.make_id(), guild_id=here.guild.id, user_id=me, ban_id=bans[0].id, text=text
    )
    await here.commit(beside=[appeal], tell=[AppealsUpdate()])
    return my_appeal_object(appeal)


def _newest(appeals: Sequence[Appeal], ban: Ban) -> Appeal | None:
    """Return the last appeal against a ban, of a person's appeals."""
    return next((e for e in appeals if (e.guild_id, e.ban_id) == (ban.guild_id, ban.id)), None)


def _can_appeal(last: Appeal | None, wall_ms: int) -> bool:
    # After an accepted appeal, the ban stands only if somebody has undone the decision.
    if last is None or last.state == ACCEPTED:
        return True
    return last.decided_at_ms is not None and last.decided_at_ms + AGAIN_MS <= wall_ms


def my_appeal_object(appeal: Appeal) -> MyAppealObject:
    """Return an appeal as its author sees it."""
    return MyAppealObject(**case_fields(appeal), text=appeal.text, seen=appeal.seen)


# Operations of moderators


@operation("GET", "/guilds/{guild_id}/appeals", needs=P.BAN_MEMBERS)
async def list_appeals(here: InGuild, query: QueueQuery) -> list[AppealObject]:
    """Return the open or decided appeals of a guild, the newest first."""
    return await appeals_in(here.world, here.guild.id, query)


async def appeals_in(world: World, guild_id: int | None, query: QueueQuery) -> list[AppealObject]:
    """Return a page of the appeals of a guild, or of all guilds for None."""
    before = MAX_ID if query.before is None else query.before
    return await _shown(
        world, await world.directory.appeals(guild_id, query.limit, before, query.decided)
    )


@operation("PATCH", "/guilds/{guild_id}/appeals/{appeal_id}", needs=P.BAN_MEMBERS, commits=True)
async def decide_appeal(here: InGuild, appeal_id: int, body: AppealDecision) -> AppealObject:
    """Accept an appeal, which lifts the ban, or deny it. A denied appeal can still be accepted."""
    world = here.world
    appeal = await world.directory.appeal(appeal_id)
    if appeal is None or appeal.guild_id != here.guild.id:
        raise Refused(UNKNOWN_CASE)
    ban = await _ban_of(world, appeal)
    if ban is None or appeal.state in (ACCEPTED, body.state):
        raise Refused(CASE_DECIDED)
    if _newest(await world.directory.appeals_by(ban.user_id), ban) != appeal:
        raise Refused(CASE_DECIDED)
    decided = replace(
        appeal,
        state=body.state,
        answer=body.answer.strip(),
        moderator_id=here.who.user_id or None,
        decided_at_ms=world.wall_ms(),
        seen=False,
    )
    await world.load_users([ban.user_id])
    tell: list[Event] = [AppealsUpdate(), CasesUpdate(ban.user_id)]
    if body.state == ACCEPTED:
        # Other processes need the user for GUILD_BAN_REMOVE.
        here.tell((), save=[world.user(ban.user_id)])
        here.reason = here.reason or "Appeal accepted"
        audit = Audit(AuditAction.MEMBER_BAN_REMOVE, ban.user_id)
        tell.append(GuildBanRemove(ban))
        await here.commit(delete=[ban], beside=[decided], audit=[audit], tell=tell)
    else:
        audit = Audit(AuditAction.MEMBER_UPDATE, ban.user_id, [Change("appeal", OPEN, DENIED)])
        await here.commit(beside=[decided], audit=[audit], tell=tell)
    return (await _shown(world, [decided]))[0]


async def _ban_of(world: World, appeal: Appeal) -> Ban | None:
    """Return the ban that an appeal is against, if it still stands."""
    bans = await world.directory.bans_among(appeal.guild_id, [appeal.user_id])
    return next((each for each in bans if each.id == appeal.ban_id), None)


async def _shown(world: World, appeals: Sequence[Appeal]) -> list[AppealObject]:
    await world.load_users({i for each in appeals for i in (each.user_id, each.moderator_id) if i})
    names = await world.directory.guild_names([*{each.guild_id for each in appeals}])
    return [
        AppealObject(
            **case_fields(each),
            text=each.text,
            user=user_object(world.user(each.user_id)),
            moderator=person(world, each.moderator_id),
            guild_name=names.get(each.guild_id, ""),
            ban_reason=ban.reason if (ban := await _ban_of(world, each)) else None,
        )
        for each in appeals
    ]
