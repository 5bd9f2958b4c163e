"""Lets guild administrators list imported authors and manage their claims."""

from collections.abc import Sequence

from hearth.actions.imports.claims.assignment import (
    ADMINISTRATOR_PROOF,
    assign_claim,
    claim_error,
    find_claim,
    release_claim,
    require_author,
    require_origin,
    require_unclaimed,
)
from hearth.actions.imports.claims.erasure import withdraw_author
from hearth.actions.imports.claims.invitations import create_personal_link, invitation_object
from hearth.actions.imports.claims.restore_permissions import get_former_roles, restore_permissions
from hearth.actions.messages.consumers.search import prepare_search
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.idempotency import Action
from hearth.core.imports.claims.forms import (
    AuthorActionForm,
    AuthorActionResult,
    AuthorObject,
    AuthorsObject,
    AuthorsQuery,
    ClaimRequestObject,
)
from hearth.core.imports.claims.models import ERASED, AuthorClaim, ImportedAuthor
from hearth.core.messages.search.index import build_criteria
from hearth.core.messages.search.models import ChannelSearchQuery
from hearth.core.moderation.events import ClaimRequestsUpdate
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users import usernames
from hearth.core.users.models import user_object
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import AuditDraft, GuildScope

MAX_LISTED_REQUESTS = 100
"""Claim requests per response. Resolving them reveals the next ones."""

COUNT_TIMEOUT_S = 1.0
"""Time budget for counting messages per page. The remaining authors get no count."""

MAX_INDEX_LAG_S = 2.0
"""Search index lag above which counting is skipped, because counts would be too low."""


@operation("GET", "/guilds/{guild_id}/imported-authors", needs=P.ADMINISTRATOR, extension=True)
async def list_imported_authors(scope: GuildScope, query: AuthorsQuery) -> AuthorsObject:
    """Return the authors of an imported guild by ID, with their claims and the open requests."""
    runtime, metadata, origin = scope.runtime, scope.runtime.metadata, await require_origin(scope)
    guild_id, text = origin.guild_id, usernames.parse_username(query.query)
    page = await metadata.list_authors(guild_id, query.after, query.limit, text, query.claimed)
    requests = (
        [] if query.after else await metadata.list_claim_requests(guild_id, MAX_LISTED_REQUESTS)
    )
    requested = await metadata.get_authors(guild_id, (request.author_id for request in requests))
    result = await _serialize_authors(scope, [*page, *requested])
    if query.with_counts:
        await _count_messages(scope, [result[author.id] for author in page])
    await runtime.load_users(request.user_id for request in requests)
    total, claimed = await metadata.count_authors(guild_id)
    return AuthorsObject(
        service=origin.service,
        total=total,
        claimed=claimed,
        authors=[result[author.id] for author in page],
        requests=[
            ClaimRequestObject(
                author=result[request.author_id],
                user=user_object(runtime.user(request.user_id)),
                note=request.note,
                proof=request.proof,
                created_at=timestamp(request.at_ms),
            )
            for request in requests
            if request.author_id in result
        ],
        invitation=await invitation_object(runtime, origin),
    )


async def _count_messages(scope: GuildScope, authors: Sequence[AuthorObject]) -> None:
    """Fill in message counts for unclaimed authors. Only the search index has them."""
    runtime, guild_id = scope.runtime, scope.guild.id
    started_at = runtime.clock.now()
    if not await prepare_search(runtime, guild_id, MAX_INDEX_LAG_S):
        return
    search = runtime.search.index_of(runtime.log.journal_of(guild_id))
    channels = [*scope.snapshot.channels, *await runtime.metadata.thread_ids(guild_id)]
    for author in authors:
        if (
            author.claimed_by is None
            and not author.moving
            and runtime.clock.now() - started_at < COUNT_TIMEOUT_S
        ):
            query = ChannelSearchQuery(author_id=[int(author.id)], limit=1)
            if requested := build_criteria(query, [guild_id], channels):
                author.message_count = (await search.find(requested)).total


async def _serialize_authors(
    scope: GuildScope, authors: Sequence[ImportedAuthor]
) -> dict[int, AuthorObject]:
    runtime, guild_id, ids = scope.runtime, scope.guild.id, [author.id for author in authors]
    claims = {entry.author_id: entry for entry in await runtime.metadata.get_claims(guild_id, ids)}
    banned = {entry.user_id for entry in await runtime.metadata.bans_for_users(guild_id, ids)}
    moving = {entry.author_id for entry in await runtime.metadata.list_author_sweeps()}
    await runtime.load_users([*ids, *(claim.user_id for claim in claims.values())])
    result: dict[int, AuthorObject] = {}
    for author in authors:
        item = result[author.id] = AuthorObject(
            id=str(author.id),
            user=user_object(runtime.user(author.id)),
            roles=[str(role.id) for role in get_former_roles(scope, author)],
            banned=author.id in banned,
            moving=author.id in moving,
        )
        if (claim := claims.get(author.id)) is not None:
            item.claimed_by = user_object(runtime.user(claim.user_id))
            item.proof, item.restored = claim.proof, claim.restored
            item.foreign_id = None if author.foreign_id is None else str(author.foreign_id)
    return result


# On a crash: the effect is that of a lost response.
@operation(
    "POST",
    "/guilds/{guild_id}/imported-authors/{author_id}",
    rate=Rate(30, per=10),
    extension=True,
    retry=Action(),
)
async def steer_imported_author(
    scope: GuildScope, author_id: int, body: AuthorActionForm
) -> AuthorActionResult:
    """Approve (`assign`) or decline a request, undo a claim, or erase an imported author.

    `restore` grants the former roles, overwrites and private threads, and `link` creates a personal
    link. All steps require ADMINISTRATOR, but users can `decline`, `release` and `erase` their own
    claims. Until a bridge is finished, only administrators can `release`, or `decline` a proof.
    """
    runtime, params = scope.runtime, {"guild_id": scope.guild.id, "author_id": author_id}
    if body.step != "link":
        return await dispatch(
            runtime, change_imported_author, scope.caller, params, body, reason=scope.reason
        )
    scope.require(P.ADMINISTRATOR)
    author = await require_author(scope, author_id)
    await require_unclaimed(runtime, author)
    # Runs outside the guild lock, because creating an invite acquires it.
    url = await create_personal_link(scope, author)
    # The link is equivalent to an assignment, so the audit log records who created it.
    changes = [FieldChange("personal_link", None, True)]
    await scope.write_audit(AuditDraft(AuditAction.MEMBER_UPDATE, author_id, changes))
    return AuthorActionResult(url=url)


@operation(lock="call")
async def change_imported_author(
    scope: GuildScope, author_id: int, body: AuthorActionForm
) -> AuthorActionResult:
    """Run a `steer_imported_author` step under the guild lock."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    async with runtime.claims.lock:
        claims = await runtime.metadata.get_claims(scope.guild.id, [author_id])
        requests = await runtime.metadata.list_author_claim_requests(author_id)
        matches = [request for request in requests if request.user_id == body.user_id]
        if body.step == "decline":
            is_own, drops_proof = body.user_id == caller_id, any(each.proof for each in matches)
        else:
            is_claimant = any(claim.user_id == caller_id for claim in claims)
            is_own = is_claimant and body.step in ("release", "erase")
            drops_proof = body.step == "release"
        # The proof is what applies Discord's bans and timeouts to its user.
        if not is_own or (
            drops_proof and await runtime.metadata.find_bridged_channels([*scope.snapshot.channels])
        ):
            scope.require(P.ADMINISTRATOR)
        author = await require_author(scope, author_id)
        match body.step:
            case "assign":
                await require_unclaimed(runtime, author)
                member = scope.get_member(body.user_id or 0)
                await _require_request(scope, author, member.user_id)
                await assign_claim(scope, author, member.user_id, ADMINISTRATOR_PROOF)
            case "decline":
                if matches:
                    await scope.commit(delete=matches, events=[ClaimRequestsUpdate()])
            case "release":
                await release_claim(scope, author, await _require_claim(scope, author))
            case "restore":
                return await restore_permissions(scope, author, await _require_claim(scope, author))
            case _:
                erased = [FieldChange("imported_messages", None, "erased")]
                await scope.write_audit(AuditDraft(AuditAction.MEMBER_UPDATE, author_id, erased))
                await withdraw_author(runtime, author, ERASED)
                scope.publish([ClaimRequestsUpdate()])
    return AuthorActionResult()


async def _require_request(scope: GuildScope, author: ImportedAuthor, user_id: int) -> None:
    """Forbid attributing messages to a member who did not ask for them. Operators are exempt."""
    requests = await scope.runtime.metadata.list_author_claim_requests(author.id)
    if scope.member is not None and all(request.user_id != user_id for request in requests):
        text = "This member has not asked for these messages. Send them a personal link."
        raise claim_error("user_id", "NOT_REQUESTED", text)


async def _require_claim(scope: GuildScope, author: ImportedAuthor) -> AuthorClaim:
    claim = await find_claim(scope.runtime, author)
    if claim is None:
        raise claim_error("step", "AUTHOR_UNCLAIMED", "Nobody has claimed this author.")
    return claim
