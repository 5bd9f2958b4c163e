"""Assigns and releases claims on imported authors.

A claim transfers authorship and channel denials within one guild, but grants no permissions.
`reassign_messages.py` rewrites the messages.
"""

from collections.abc import Sequence

from msgspec import Struct

from hearth.actions.imports.claims.restore_permissions import apply_denials
from hearth.core.commits import Entity
from hearth.core.errors import NOT_IMPORTED, UNKNOWN_AUTHOR, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.imports.claims.models import (
    PRESENT,
    AuthorClaim,
    AuthorSweep,
    ClaimRequest,
    ImportedAuthor,
    ImportOrigin,
)
from hearth.core.moderation.events import ClaimRequestsUpdate
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.users.models import UserObject, user_object
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope

ADMINISTRATOR_PROOF = "administrator"
"""The proof type for claims approved by an administrator."""

MAX_OPEN_REQUESTS = 3
"""Maximum number of open claim requests per user and guild."""


class ClaimSubmission(Struct):
    """A claim on an author. Without a `proof`, it becomes a request to administrators."""

    author_id: int
    proof: str | None
    note: str = ""


def claim_error(field: str, code: str, text: str) -> ApiError:
    """Return a validation error for one field."""
    return invalid_form(((field,), code, text))


async def require_origin(scope: GuildScope) -> ImportOrigin:
    """Return the guild's import origin. Raises if it was not imported."""
    origin = await scope.runtime.metadata.get_import_origin(scope.guild.id)
    if origin is None:
        raise ApiError(NOT_IMPORTED)
    return origin


async def require_author(scope: GuildScope, author_id: int) -> ImportedAuthor:
    """Return an author of this guild. Raises if they are unknown or requested deletion."""
    authors = await scope.runtime.metadata.get_authors(scope.guild.id, [author_id])
    if not authors or authors[0].state != PRESENT:
        raise ApiError(UNKNOWN_AUTHOR)
    return authors[0]


async def find_claim(runtime: Runtime, author: ImportedAuthor) -> AuthorClaim | None:
    """Return the claim on an author."""
    return next(iter(await runtime.metadata.get_claims(author.guild_id, [author.id])), None)


async def require_unclaimed(runtime: Runtime, author: ImportedAuthor) -> None:
    """Raise if the author has already been claimed."""
    if await find_claim(runtime, author) is not None:
        text = "These messages were claimed already. An administrator can undo that."
        raise claim_error("author_id", "AUTHOR_CLAIMED", text)


async def load_user_object(runtime: Runtime, user_id: int) -> UserObject:
    """Load and serialize a user or imported author."""
    await runtime.load_users([user_id])
    return user_object(runtime.user(user_id))


def build_author_sweep(
    runtime: Runtime, author: ImportedAuthor, user_id: int | None
) -> AuthorSweep:
    """Return the row that schedules a sweep. Save it together with the claim change."""
    return AuthorSweep(
        id=runtime.make_id(), author_id=author.id, guild_id=author.guild_id, user_id=user_id
    )


@operation(name="settle_claim", lock="call")
async def submit_claim(scope: GuildScope, body: ClaimSubmission) -> bool:
    """Assign a verified claim and return True, or file a request for administrators.

    Claims on banned authors always need approval, and the audit log records who came back.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    async with runtime.claims.lock:
        author = await require_author(scope, body.author_id)
        await require_unclaimed(runtime, author)
        if body.proof and not await runtime.metadata.bans_for_users(author.guild_id, [author.id]):
            await assign_claim(scope, author, caller_id, body.proof)
            return True
        requests = await runtime.metadata.list_user_claim_requests(caller_id)
        others = [request for request in requests if request.guild_id == author.guild_id]
        earlier = next((other for other in others if other.author_id == author.id), None)
        if earlier is None and len(others) >= MAX_OPEN_REQUESTS:
            text = (
                f"You have {MAX_OPEN_REQUESTS} open requests. Withdraw one, or wait for an answer."
            )
            raise claim_error("author_id", "TOO_MANY_REQUESTS", text)
        request = ClaimRequest(
            author_id=author.id,
            user_id=caller_id,
            guild_id=author.guild_id,
            at_ms=earlier.at_ms if earlier else runtime.wall_ms(),
            note=body.note.strip(),
            proof=body.proof or (earlier and earlier.proof) or None,
        )
        await scope.commit(store_only=[request], events=[ClaimRequestsUpdate()])
        if body.proof and not (earlier and earlier.proof):
            # All moderators see the entry, and it stays when the request is withdrawn.
            banned = [FieldChange("banned_author", None, str(author.id))]
            await scope.write_audit(AuditDraft(AuditAction.MEMBER_UPDATE, author.id, banned))
        return False


async def assign_claim(scope: GuildScope, author: ImportedAuthor, user_id: int, proof: str) -> None:
    """Store a claim, and invalidate all requests, codes and links for the author.

    The caller must hold the guild lock and `runtime.claims.lock`.
    """
    runtime = scope.runtime
    await apply_denials(scope, author, user_id)
    claim = AuthorClaim(
        author_id=author.id,
        guild_id=author.guild_id,
        user_id=user_id,
        proof=proof,
        at_ms=runtime.wall_ms(),
    )
    changes = [
        FieldChange("imported_author", None, str(author.id)),
        FieldChange("proof", None, proof),
    ]
    await _commit(
        scope, author, user_id, changes, [claim], await list_pending_claim_rows(runtime, author)
    )


async def release_claim(scope: GuildScope, author: ImportedAuthor, claim: AuthorClaim) -> None:
    """Undo a claim without removing roles. Requires the same locks as `assign_claim`."""
    changes = [FieldChange("imported_author", str(author.id), None)]
    await _commit(scope, author, claim.user_id, changes, [], [claim])


async def list_pending_claim_rows(runtime: Runtime, author: ImportedAuthor) -> list[Entity]:
    """Return an author's requests, codes and personal links."""
    metadata = runtime.metadata
    return [
        *await metadata.list_author_claim_requests(author.id),
        *await metadata.list_claim_secrets(author.id),
    ]


async def _commit(
    scope: GuildScope,
    author: ImportedAuthor,
    user_id: int,
    changes: Sequence[FieldChange],
    save: Sequence[Entity],
    delete: Sequence[Entity],
) -> None:
    await scope.commit(
        store_only=[*save, build_author_sweep(scope.runtime, author, user_id)],
        delete=delete,
        audit=[AuditDraft(AuditAction.MEMBER_UPDATE, user_id, changes)],
        events=[ClaimRequestsUpdate()],
    )
    scope.runtime.claims.wakeup.set()
