"""The form that newcomers fill in: rules to accept, and questions that a moderator reads."""

from collections.abc import Iterator

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.community.welcome_settings import save_welcome, welcome_of
from hearth.actions.guilds.joining import Way, greet, join
from hearth.core.errors import (
    BANNED,
    UNAUTHORIZED,
    UNKNOWN_GUILD,
    UNKNOWN_JOIN_REQUEST,
    USERS_ONLY,
    Refused,
    invalid_form,
)
from hearth.core.events.guilds import GuildMemberUpdate
from hearth.core.events.join_requests import JoinRequestCreate, JoinRequestDelete, JoinRequestUpdate
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.invites import invite_guild_object
from hearth.core.models.join_requests import (
    LONGEST_ANSWER,
    Application,
    JoinRequestObject,
    JoinRequestsObject,
    JoinRequestsQuery,
    Verdict,
    VerificationObject,
    VerificationPatch,
    field_object,
    join_request_object,
)
from hearth.core.models.members import Hold
from hearth.core.models.welcome import (
    APPROVAL,
    APPROVED,
    GATE,
    REJECTED,
    STARTED,
    SUBMITTED,
    FormField,
    JoinRequest,
    Welcome,
)
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.raids import DAY_MS
from hearth.core.wire import Problem, timestamp
from hearth.world.scopes import AsPerson, Audit, InGuild

RETRY_MS = DAY_MS
"""Time after a rejection in which a person cannot apply again."""


class AtTheDoor(InGuild):
    """For members and for people who ask to join. `visitor` tells whether they may go on."""

    def admit(self) -> None:
        snapshot = self.home.snapshot
        if self.who.kind not in ("user", "bot"):
            raise Refused(UNAUTHORIZED)
        if snapshot is None or snapshot.guild is None:
            raise Refused(UNKNOWN_GUILD)
        self.snapshot = snapshot
        self.member = snapshot.members.get(self.who.user_id)
        # Without this, a caller who is no member would count as the operator.
        self._permissions = 0 if self.member is None else -1

    async def visitor(self) -> JoinRequest | None:
        """Return the caller's request. Strangers without one learn nothing of the guild."""
        request = await self.world.directory.join_request_of(self.guild.id, self.who.user_id)
        if request is not None and request.status == APPROVED:
            request = None  # It was for an earlier stay.
        if request is None and self.member is None:
            raise Refused(UNKNOWN_GUILD)
        return request


# The form


@operation("GET", "/guilds/{guild_id}/member-verification")
async def get_member_verification(here: AtTheDoor) -> VerificationObject:
    """Return the rules and questions, to members and applicants. A draft needs MANAGE_GUILD."""
    await here.visitor()
    on = GATE in here.guild.features
    shown = on or here.may(P.MANAGE_GUILD)
    return _form(await welcome_of(here) if shown else Welcome(guild_id=here.guild.id), on)


@operation("PATCH", "/guilds/{guild_id}/member-verification", needs=P.MANAGE_GUILD, commits=True)
async def update_member_verification(here: InGuild, body: VerificationPatch) -> VerificationObject:
    """Change the rules and questions. Turning them off lets pending members in."""
    before = after = await welcome_of(here)
    if body.description is not UNSET:
        after = replace(after, form_description=body.description or None)
    if body.form_fields is not None:
        fields = tuple(each.stored() for each in body.form_fields)
        if fields != before.form_fields:
            changed_ms = max(here.world.wall_ms(), (before.form_changed_at_ms or 0) + 1)
            after = replace(after, form_fields=fields, form_changed_at_ms=changed_ms)
    was_on = GATE in here.guild.features
    on = was_on if body.enabled is None else body.enabled
    if on and not after.form_fields:
        raise invalid_form((("form_fields",), "BASE_TYPE_REQUIRED", "Add a rule or a question."))
    members = () if on else here.snapshot.members.values()
    freed = [replace(m, holds=m.holds & ~Hold.RULES) for m in members if m.holds & Hold.RULES]
    change = Change("member_verification", _form(before, was_on), _form(after, on))
    features = {GATE: on, APPROVAL: on and after.has_questions}
    audit = Audit(AuditAction.GUILD_UPDATE, here.guild.id, [change])
    await save_welcome(here, after, features, audit, freed)
    return _form(after, on)


def _form(welcome: Welcome, enabled: bool) -> VerificationObject:
    changed_ms = welcome.form_changed_at_ms
    return VerificationObject(
        enabled=enabled,
        version=None if changed_ms is None else timestamp(changed_ms),
        description=welcome.form_description,
        form_fields=[field_object(each) for each in welcome.form_fields],
    )


# The applicant's side


@operation("GET", "/users/@me/join-requests")
async def list_my_join_requests(here: AsPerson) -> list[JoinRequestObject]:
    """Return the caller's requests that are open or were rejected, each with its guild."""
    world, me = here.world, here.who.user_id
    await world.load_users([me])
    found: list[JoinRequestObject] = []
    for request in await world.directory.join_requests_of(me):
        if request.status != APPROVED and (
            snapshot := (await world.home(request.guild_id)).snapshot
        ):
            found.append(join_request_object(request, world.user(me)))
            found[-1].guild = invite_guild_object(snapshot.the_guild)
    return found


@operation("PUT", "/guilds/{guild_id}/requests/@me", commits=True, rate=Rate(5, per=60))
async def submit_join_request(here: AtTheDoor, body: Application) -> JoinRequestObject:
    """Accept the rules and answer the questions. Without questions, the caller is in at once."""
    if here.who.kind != "user":
        raise Refused(USERS_ONLY)
    world, guild, me = here.world, here.guild, here.who.user_id
    known = await here.visitor()
    if here.member is not None and not here.member.holds & Hold.RULES:
        raise Refused(UNKNOWN_JOIN_REQUEST)
    if await world.directory.bans_among(guild.id, [me]):
        raise Refused(BANNED)
    _check_retry(here, known)
    on = GATE in guild.features
    welcome = await welcome_of(here) if on else Welcome(guild_id=guild.id)
    if problems := list(_bad_answers(welcome, body)):
        raise invalid_form(*problems)
    pairs = zip(welcome.form_fields, body.form_fields, strict=True)
    request = replace(
        known or JoinRequest(id=0, guild_id=guild.id, user_id=me),
        # A new ID, so that no moderator approves answers that they have not read.
        id=world.make_id(),
        status=SUBMITTED,
        responses=tuple(replace(field, response=answer.response) for field, answer in pairs),
        reviewer_id=None,
        reviewed_at_ms=None,
        rejection_reason=None,
    )
    if welcome.has_questions or here.member is None:
        await here.commit(beside=[request], tell=[JoinRequestCreate(guild.id, request.id)])
    else:
        request = replace(request, status=APPROVED)
        member = replace(here.member, holds=here.member.holds & ~Hold.RULES)
        await here.commit(save=[member], delete=[request], tell=[GuildMemberUpdate(member)])
        await greet(here, member)
    await world.load_users([me])
    return join_request_object(request, world.user(me))


@operation("DELETE", "/guilds/{guild_id}/requests/@me", commits=True, rate=Rate(5, per=60))
async def delete_my_join_request(here: AtTheDoor) -> None:
    """Withdraw the caller's request with its answers. A rejection stays for a day."""
    request = await here.visitor()
    if request is None:
        raise Refused(UNKNOWN_JOIN_REQUEST)
    _check_retry(here, request)
    tell = [JoinRequestDelete(here.guild.id, request.id)] if request.status == SUBMITTED else []
    await here.commit(delete=[replace(request, responses=())], tell=tell)


def _check_retry(here: InGuild, request: JoinRequest | None) -> None:
    rejected_ms = request.reviewed_at_ms if request and request.status == REJECTED else None
    if rejected_ms is not None and here.world.wall_ms() < rejected_ms + RETRY_MS:
        text = "Your request was rejected. Try again a day after the rejection."
        raise invalid_form(((), "JOIN_REQUEST_REJECTED", text))


def _bad_answers(welcome: Welcome, body: Application) -> Iterator[Problem]:
    outdated = body.version is not None and body.version != _form(welcome, True).version
    if outdated or len(body.form_fields) != len(welcome.form_fields):
        yield ("version",), "FORM_CHANGED", "The form has changed. Read it again."
        return
    for i, (field, answer) in enumerate(zip(welcome.form_fields, body.form_fields, strict=True)):
        if (fault := _fault(field, answer.response)) is not None:
            yield ("form_fields", i, "response"), *fault


def _fault(field: FormField, response: bool | int | str | None) -> tuple[str, str] | None:
    """Return the code and the text of what is wrong with one answer."""
    if field.field_type == "TERMS":
        return None if response is True else ("BASE_TYPE_REQUIRED", "Accept the rules to go on.")
    if response is None or (isinstance(response, str) and not response.strip()):
        wrong = field.required or (response is not None and bool(field.choices))
        return ("BASE_TYPE_REQUIRED", "This field is required") if wrong else None
    if field.choices:
        fits = type(response) is int and 0 <= response < len(field.choices)
        return None if fits else ("BASE_TYPE_CHOICES", "Send the index of one choice.")
    most = LONGEST_ANSWER[field.field_type]
    if not isinstance(response, str):
        return "STRING_TYPE_CONVERT", "Send a text."
    too_long = "BASE_TYPE_MAX_LENGTH", f"Must be {most} or fewer in length."
    return too_long if len(response) > most else None


# The moderator's side


@operation("GET", "/guilds/{guild_id}/requests", needs=P.KICK_MEMBERS)
async def get_guild_join_requests(here: InGuild, query: JoinRequestsQuery) -> JoinRequestsObject:
    """Return the join requests in one state, the newest first. The default is those that wait."""
    directory, guild_id = here.world.directory, here.guild.id
    page = await directory.join_requests(
        guild_id, query.status, query.limit, before=query.before, after=query.after
    )
    return JoinRequestsObject(
        total=await directory.count_join_requests(guild_id, query.status),
        guild_join_requests=await _shown(here, page),
    )


@operation("PATCH", "/guilds/{guild_id}/requests/{request_id}", needs=P.KICK_MEMBERS, commits=True)
async def action_guild_join_request(
    here: InGuild, request_id: int, body: Verdict
) -> JoinRequestObject:
    """Approve or reject a join request. A rejected request can still be approved."""
    world, guild_id = here.world, here.guild.id
    before = await world.directory.join_request(guild_id, request_id)
    if before is None or before.status in (STARTED, APPROVED):
        raise Refused(UNKNOWN_JOIN_REQUEST)
    approved, user_id = body.action == APPROVED, before.user_id
    after = replace(
        before,
        status=body.action,
        reviewer_id=here.who.user_id or None,
        reviewed_at_ms=world.wall_ms(),
        rejection_reason=None if approved else body.rejection_reason or None,
    )
    shown = [
        Change("application_status", before.status, after.status),
        Change("rejection_reason", before.rejection_reason, after.rejection_reason),
    ]
    audit = [Audit(AuditAction.MEMBER_UPDATE, user_id, shown)]
    member = here.snapshot.members.get(user_id)
    if approved and member is None:
        way = Way(
            invite_code=after.invite_code,
            inviter_id=after.inviter_id,
            role_ids=after.role_ids,
            approved=True,
            beside=[after],
            audit=audit,
        )
        await join(here, user_id, way)
    else:
        freed = [replace(member, holds=member.holds & ~Hold.RULES)] if approved and member else []
        tell = [GuildMemberUpdate(each) for each in freed]
        await here.commit(save=freed, beside=[after], audit=audit, tell=tell)
    here.tell([JoinRequestDelete(guild_id, request_id)])
    world.publish(
        world.user_home(user_id), tell=[JoinRequestUpdate(user_id, guild_id, after.status)]
    )
    return (await _shown(here, [after]))[0]


async def _shown(here: InGuild, requests: list[JoinRequest]) -> list[JoinRequestObject]:
    world = here.world
    await world.load_users(i for each in requests for i in (each.user_id, each.reviewer_id) if i)
    return [
        join_request_object(each, world.user(each.user_id), world.known_user(each.reviewer_id or 0))
        for each in requests
    ]
