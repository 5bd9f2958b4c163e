"""Membership screening: rules to accept, and join requests for moderators to review."""

from collections.abc import Iterator

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.community.welcome_settings import load_welcome_settings, save_welcome_settings
from hearth.actions.guilds.join import JoinOptions, join_guild, join_message_steps
from hearth.core.community.events import JoinRequestCreate, JoinRequestDelete, JoinRequestUpdate
from hearth.core.community.join_requests import (
    MAX_ANSWER_LENGTHS,
    JoinDecisionForm,
    JoinRequestForm,
    JoinRequestObject,
    JoinRequestsObject,
    JoinRequestsQuery,
    MemberVerificationObject,
    VerificationPatch,
    field_object,
    join_request_object,
)
from hearth.core.community.models import (
    APPROVED,
    MANUAL_APPROVAL_FEATURE,
    REJECTED,
    SCREENING_FEATURE,
    STARTED,
    SUBMITTED,
    FormField,
    JoinRequest,
    WelcomeSettings,
)
from hearth.core.cooldowns import cooldown_left_ms
from hearth.core.errors import (
    BANNED,
    UNAUTHORIZED,
    UNKNOWN_GUILD,
    UNKNOWN_JOIN_REQUEST,
    USERS_ONLY,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberUpdate
from hearth.core.guilds.invites import invite_guild_object
from hearth.core.guilds.members import Hold
from hearth.core.moderation.raid_detection import DAY_MS
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.validation import FormProblem
from hearth.runtime.member_scans import find_held_members
from hearth.runtime.scopes import AuditDraft, GuildScope, HumanScope

REAPPLY_DELAY_MS = DAY_MS
"""How long a rejected applicant must wait before reapplying."""


class ApplicantScope(GuildScope):
    """Admits members and applicants. Call `load_request` to reject everyone else."""

    def authorize(self) -> None:
        snapshot = self.aggregate.snapshot
        if self.caller.kind not in ("user", "bot"):
            raise ApiError(UNAUTHORIZED)
        if snapshot is None or snapshot.guild is None:
            raise ApiError(UNKNOWN_GUILD)
        self.snapshot = snapshot
        self.member = snapshot.members.get(self.caller.user_id)
        # Otherwise a non-member would be treated as the operator.
        self._permissions = 0 if self.member is None else -1

    async def load_request(self) -> JoinRequest | None:
        """Return the caller's join request. Non-members without one get "Unknown Guild"."""
        request = await self.runtime.metadata.user_join_request(self.guild.id, self.caller.user_id)
        if request is not None and request.status == APPROVED:
            request = None  # It belongs to a previous membership.
        if request is None and self.member is None:
            raise ApiError(UNKNOWN_GUILD)
        return request


# The form


@operation("GET", "/guilds/{guild_id}/member-verification", extension=True)
async def get_member_verification(scope: ApplicantScope) -> MemberVerificationObject:
    """Return the rules and questions, to members and applicants. A draft needs MANAGE_GUILD."""
    await scope.load_request()
    enabled = SCREENING_FEATURE in scope.guild.features
    is_visible = enabled or scope.has_permission(P.MANAGE_GUILD)
    return _render_form(
        await load_welcome_settings(scope)
        if is_visible
        else WelcomeSettings(guild_id=scope.guild.id),
        enabled,
    )


@operation(
    "PATCH",
    "/guilds/{guild_id}/member-verification",
    needs=P.MANAGE_GUILD,
    lock="batches",
    extension=True,
)
async def update_member_verification(
    scope: GuildScope, body: VerificationPatch
) -> MemberVerificationObject:
    """Update the rules and questions. Turning them off lets pending members in."""
    before = after = await load_welcome_settings(scope)
    if body.description is not UNSET:
        after = replace(after, form_description=body.description or None)
    if body.form_fields is not None:
        fields = tuple(field.to_model() for field in body.form_fields)
        if fields != before.form_fields:
            changed_ms = max(scope.runtime.wall_ms(), (before.form_changed_at_ms or 0) + 1)
            after = replace(after, form_fields=fields, form_changed_at_ms=changed_ms)
    was_enabled = SCREENING_FEATURE in scope.guild.features
    enabled = was_enabled if body.enabled is None else body.enabled
    if enabled and not after.form_fields:
        raise invalid_form((("form_fields",), "BASE_TYPE_REQUIRED", "Add a rule or a question."))
    released = [] if enabled else await find_held_members(scope.snapshot, Hold.RULES)
    change = FieldChange(
        "member_verification", _render_form(before, was_enabled), _render_form(after, enabled)
    )
    features = {
        SCREENING_FEATURE: enabled,
        MANUAL_APPROVAL_FEATURE: enabled and after.has_questions,
    }
    audit = AuditDraft(AuditAction.GUILD_UPDATE, scope.guild.id, [change])
    await save_welcome_settings(scope, after, features, audit, released)
    return _render_form(after, enabled)


def _render_form(welcome: WelcomeSettings, enabled: bool) -> MemberVerificationObject:
    changed_ms = welcome.form_changed_at_ms
    return MemberVerificationObject(
        enabled=enabled,
        version=None if changed_ms is None else timestamp(changed_ms),
        description=welcome.form_description,
        form_fields=[field_object(field) for field in welcome.form_fields],
    )


# The applicant's side


@operation("GET", "/users/@me/join-requests", extension=True)
async def list_my_join_requests(scope: HumanScope) -> list[JoinRequestObject]:
    """Return the caller's requests that are open or were rejected, each with its guild."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    await runtime.load_users([caller_id])
    rendered: list[JoinRequestObject] = []
    for request in await runtime.metadata.user_join_requests(caller_id):
        if request.status != APPROVED and (
            snapshot := await runtime.load_membership(request.guild_id, ())
        ):
            rendered.append(join_request_object(request, runtime.user(caller_id)))
            rendered[-1].guild = invite_guild_object(snapshot.required_guild)
    return rendered


@operation(
    "PUT", "/guilds/{guild_id}/requests/@me", lock="call", rate=Rate(5, per=60), extension=True
)
async def submit_join_request(scope: ApplicantScope, body: JoinRequestForm) -> JoinRequestObject:
    """Accept the rules and answer the questions. Without questions, approval is immediate."""
    if scope.caller.kind != "user":
        raise ApiError(USERS_ONLY)
    runtime, guild, caller_id = scope.runtime, scope.guild, scope.caller.user_id
    existing = await scope.load_request()
    await runtime.load_users([caller_id])
    if scope.member is not None and not scope.member.holds & Hold.RULES:
        # The caller is already in, perhaps by an earlier request whose response was lost.
        approved = JoinRequest(
            id=runtime.make_id(), guild_id=guild.id, user_id=caller_id, status=APPROVED
        )
        return join_request_object(approved, runtime.user(caller_id))
    if await runtime.metadata.bans_for_users(guild.id, [caller_id]):
        raise ApiError(BANNED)
    _require_reapply_delay(scope, existing)
    enabled = SCREENING_FEATURE in guild.features
    welcome = await load_welcome_settings(scope) if enabled else WelcomeSettings(guild_id=guild.id)
    if problems := list(_answer_problems(welcome, body)):
        raise invalid_form(*problems)
    pairs = zip(welcome.form_fields, body.form_fields, strict=True)
    request = replace(
        existing or JoinRequest(id=0, guild_id=guild.id, user_id=caller_id),
        # A new ID, so that no moderator approves answers that they have not read.
        id=runtime.make_id(),
        status=SUBMITTED,
        responses=tuple(replace(field, response=answer.response) for field, answer in pairs),
        reviewer_id=None,
        reviewed_at_ms=None,
        rejection_reason=None,
    )
    if welcome.has_questions and existing and existing == replace(request, id=existing.id):
        request = existing
    elif welcome.has_questions or scope.member is None:
        await scope.commit(store_only=[request], events=[JoinRequestCreate(guild.id, request.id)])
    else:
        request = replace(request, status=APPROVED)
        member = replace(scope.member, holds=scope.member.holds & ~Hold.RULES)
        arrival = None
        if guild.greeting_text:
            arrival = await runtime.metadata.get_join_source(guild.id, caller_id)
        await scope.commit(
            save=[member],
            delete=[request],
            events=[GuildMemberUpdate(member)],
            then=join_message_steps(scope, member, arrival),
        )
    return join_request_object(request, runtime.user(caller_id))


@operation(
    "DELETE", "/guilds/{guild_id}/requests/@me", lock="call", rate=Rate(5, per=60), extension=True
)
async def delete_my_join_request(scope: ApplicantScope) -> None:
    """Withdraw the caller's join request. A rejected request cannot be deleted for a day."""
    request = await scope.load_request()
    if request is None:
        raise ApiError(UNKNOWN_JOIN_REQUEST)
    _require_reapply_delay(scope, request)
    events = [JoinRequestDelete(scope.guild.id, request.id)] if request.status == SUBMITTED else []
    await scope.commit(delete=[replace(request, responses=())], events=events)


def _require_reapply_delay(scope: GuildScope, request: JoinRequest | None) -> None:
    rejected_ms = request.reviewed_at_ms if request and request.status == REJECTED else None
    now_ms = scope.runtime.wall_ms()
    if rejected_ms is not None and cooldown_left_ms(rejected_ms, REAPPLY_DELAY_MS, now_ms):
        text = "Your request was rejected. Try again a day after the rejection."
        raise invalid_form(((), "JOIN_REQUEST_REJECTED", text))


def _answer_problems(welcome: WelcomeSettings, body: JoinRequestForm) -> Iterator[FormProblem]:
    outdated = body.version is not None and body.version != _render_form(welcome, True).version
    if outdated or len(body.form_fields) != len(welcome.form_fields):
        yield ("version",), "FORM_CHANGED", "The form has changed. Read it again."
        return
    for i, (field, answer) in enumerate(zip(welcome.form_fields, body.form_fields, strict=True)):
        if (problem := _field_problem(field, answer.response)) is not None:
            yield ("form_fields", i, "response"), *problem


def _field_problem(field: FormField, response: bool | int | str | None) -> tuple[str, str] | None:
    """Return the error code and message for an invalid answer."""
    if field.field_type == "TERMS":
        return None if response is True else ("BASE_TYPE_REQUIRED", "Accept the rules to go on.")
    if response is None or (isinstance(response, str) and not response.strip()):
        problem = field.required or (response is not None and bool(field.choices))
        return ("BASE_TYPE_REQUIRED", "This field is required") if problem else None
    if field.choices:
        is_valid = type(response) is int and 0 <= response < len(field.choices)
        return None if is_valid else ("BASE_TYPE_CHOICES", "Send the index of one choice.")
    max_length = MAX_ANSWER_LENGTHS[field.field_type]
    if not isinstance(response, str):
        return "STRING_TYPE_CONVERT", "Send a text."
    too_long = "BASE_TYPE_MAX_LENGTH", f"Must be {max_length} or fewer in length."
    return too_long if len(response) > max_length else None


# The moderator's side


@operation("GET", "/guilds/{guild_id}/requests", needs=P.KICK_MEMBERS)
async def get_guild_join_requests(
    scope: GuildScope, query: JoinRequestsQuery
) -> JoinRequestsObject:
    """List join requests by status, newest first. Defaults to pending requests."""
    metadata, guild_id = scope.runtime.metadata, scope.guild.id
    page = await metadata.join_requests(
        guild_id, query.status, query.limit, before=query.before, after=query.after
    )
    return JoinRequestsObject(
        total=await metadata.count_join_requests(guild_id, query.status),
        guild_join_requests=await _render_requests(scope, page),
    )


@operation("PATCH", "/guilds/{guild_id}/requests/{request_id}", needs=P.KICK_MEMBERS, lock="call")
async def action_guild_join_request(
    scope: GuildScope, request_id: int, body: JoinDecisionForm
) -> JoinRequestObject:
    """Approve or reject a join request. A rejected request can still be approved."""
    runtime, guild_id = scope.runtime, scope.guild.id
    before = await runtime.metadata.join_request(guild_id, request_id)
    if before is not None and before.status == body.action == APPROVED:
        return (await _render_requests(scope, [before]))[0]
    if before is None or before.status in (STARTED, APPROVED):
        raise ApiError(UNKNOWN_JOIN_REQUEST)
    approved, user_id = body.action == APPROVED, before.user_id
    after = replace(
        before,
        status=body.action,
        reviewer_id=scope.caller.user_id or None,
        reviewed_at_ms=runtime.wall_ms(),
        rejection_reason=None if approved else body.rejection_reason or None,
    )
    audit_changes = [
        FieldChange("application_status", before.status, after.status),
        FieldChange("rejection_reason", before.rejection_reason, after.rejection_reason),
    ]
    audit = [AuditDraft(AuditAction.MEMBER_UPDATE, user_id, audit_changes)]
    member = scope.snapshot.members.get(user_id)
    decided = (
        JoinRequestDelete(guild_id, request_id),
        JoinRequestUpdate(user_id, guild_id, after.status),
    )
    if approved and member is None:
        options = JoinOptions(
            invite_code=after.invite_code,
            inviter_id=after.inviter_id,
            role_ids=after.role_ids,
            approved=True,
            store_only=[after],
            audit=audit,
            events=decided,
        )
        await join_guild(scope, user_id, options)
    else:
        released = (
            [replace(member, holds=member.holds & ~Hold.RULES)] if approved and member else []
        )
        events = [*map(GuildMemberUpdate, released), *decided]
        await scope.commit(save=released, store_only=[after], audit=audit, events=events)
    return (await _render_requests(scope, [after]))[0]


async def _render_requests(
    scope: GuildScope, requests: list[JoinRequest]
) -> list[JoinRequestObject]:
    runtime = scope.runtime
    await runtime.load_users(
        i for request in requests for i in (request.user_id, request.reviewer_id) if i
    )
    return [
        join_request_object(
            request, runtime.user(request.user_id), runtime.cached_user(request.reviewer_id or 0)
        )
        for request in requests
    ]
