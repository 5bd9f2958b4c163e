"""Claims on imported authors: what every proof ends in, and how a claim is taken back.

A claim moves authorship within one guild, and the channels' denials, but grants no rights.
`moving.py` rewrites the messages.
"""

from collections.abc import Sequence

from msgspec import Struct

from hearth.actions.imports.former_rights import apply_denials
from hearth.core.commits import Noun
from hearth.core.errors import Refused, invalid_form
from hearth.core.events.automod import ClaimRequestsUpdate
from hearth.core.import_errors import NOT_IMPORTED, UNKNOWN_AUTHOR
from hearth.core.models.audit import AuditAction
from hearth.core.models.authors import (
    PRESENT,
    AuthorSweep,
    Claim,
    ClaimRequest,
    ImportedAuthor,
    Origin,
)
from hearth.core.models.users import UserObject, user_object
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.world.scopes import Audit, InGuild
from hearth.world.world import World

BY_ADMINISTRATOR = "administrator"
"""The proof that is an administrator's word."""

MOST_REQUESTS = 3
"""Maximum open requests of a person in one guild."""


class Proven(Struct):
    """An author whom the caller has proven to be, or asks for without a `proof`."""

    author_id: int
    proof: str | None
    note: str = ""


def wrong(field: str, code: str, text: str) -> Refused:
    """Return the refusal of one field."""
    return invalid_form(((field,), code, text))


async def origin_of(here: InGuild) -> Origin:
    """Return where the guild was imported from, or refuse."""
    origin = await here.world.directory.origin(here.guild.id)
    if origin is None:
        raise Refused(NOT_IMPORTED)
    return origin


async def author_of(here: InGuild, author_id: int) -> ImportedAuthor:
    """Return an author of this guild who has not asked for deletion, or refuse."""
    found = await here.world.directory.authors(here.guild.id, [author_id])
    if not found or found[0].state != PRESENT:
        raise Refused(UNKNOWN_AUTHOR)
    return found[0]


async def claim_on(world: World, author: ImportedAuthor) -> Claim | None:
    """Return the claim on an author."""
    return next(iter(await world.directory.claims(author.guild_id, [author.id])), None)


async def require_unclaimed(world: World, author: ImportedAuthor) -> None:
    """Refuse an author who has a claim."""
    if await claim_on(world, author) is not None:
        text = "These messages were claimed already. An administrator can undo that."
        raise wrong("author_id", "AUTHOR_CLAIMED", text)


async def shown_user(world: World, user_id: int) -> UserObject:
    """Return an author or a person as others see them."""
    await world.load_users([user_id])
    return user_object(world.user(user_id))


def sweep_of(world: World, author: ImportedAuthor, user_id: int | None) -> AuthorSweep:
    """Return the row that makes an author's messages follow a change. Store both together."""
    return AuthorSweep(
        id=world.make_id(), author_id=author.id, guild_id=author.guild_id, user_id=user_id
    )


@operation(name="settle_claim", commits=True)
async def settle_claim(here: InGuild, body: Proven) -> bool:
    """Give the caller a proven author and return true, or leave a request for administrators.

    A banned author always needs an administrator, and the audit log tells who has come back.
    """
    world, me = here.world, here.who.user_id
    async with world.claiming.rows:
        author = await author_of(here, body.author_id)
        await require_unclaimed(world, author)
        if body.proof and not await world.directory.bans_among(author.guild_id, [author.id]):
            await assign(here, author, me, body.proof)
            return True
        mine = await world.directory.claim_requests_of(me)
        others = [each for each in mine if each.guild_id == author.guild_id]
        earlier = next((each for each in others if each.author_id == author.id), None)
        if earlier is None and len(others) >= MOST_REQUESTS:
            text = f"You have {MOST_REQUESTS} open requests. Withdraw one, or wait for an answer."
            raise wrong("author_id", "TOO_MANY_REQUESTS", text)
        request = ClaimRequest(
            author_id=author.id,
            user_id=me,
            guild_id=author.guild_id,
            at_ms=earlier.at_ms if earlier else world.wall_ms(),
            note=body.note.strip(),
            proof=body.proof or (earlier and earlier.proof) or None,
        )
        await here.commit(beside=[request], tell=[ClaimRequestsUpdate()])
        if body.proof and not (earlier and earlier.proof):
            # All moderators see the entry, and it stays when the request is withdrawn.
            banned = [Change("banned_author", None, str(author.id))]
            await here.write_audit(Audit(AuditAction.MEMBER_UPDATE, author.id, banned))
        return False


async def assign(here: InGuild, author: ImportedAuthor, user_id: int, proof: str) -> None:
    """Store a claim, which ends all requests, codes and links for the author.

    The caller holds the guild's lock and `world.claiming.rows`.
    """
    world = here.world
    await apply_denials(here, author, user_id)
    claim = Claim(
        author_id=author.id,
        guild_id=author.guild_id,
        user_id=user_id,
        proof=proof,
        at_ms=world.wall_ms(),
    )
    changes = [Change("imported_author", None, str(author.id)), Change("proof", None, proof)]
    await _commit(here, author, user_id, changes, [claim], await open_ends(world, author))


async def release(here: InGuild, author: ImportedAuthor, claim: Claim) -> None:
    """Undo a claim. Roles stay. The caller holds the same locks as for `assign`."""
    changes = [Change("imported_author", str(author.id), None)]
    await _commit(here, author, claim.user_id, changes, [], [claim])


async def open_ends(world: World, author: ImportedAuthor) -> list[Noun]:
    """Return an author's requests, codes and personal links."""
    directory = world.directory
    return [
        *await directory.claim_requests_for(author.id),
        *await directory.claim_secrets(author.id),
    ]


async def _commit(
    here: InGuild,
    author: ImportedAuthor,
    user_id: int,
    changes: Sequence[Change],
    save: Sequence[Noun],
    delete: Sequence[Noun],
) -> None:
    await here.commit(
        beside=[*save, sweep_of(here.world, author, user_id)],
        delete=delete,
        audit=[Audit(AuditAction.MEMBER_UPDATE, user_id, changes)],
        tell=[ClaimRequestsUpdate()],
    )
    here.world.claiming.waiting.set()
