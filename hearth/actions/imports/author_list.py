"""The imported authors of a guild for its administrators, and the steps that change one."""

from collections.abc import Sequence

from hearth.actions.imports.claims import (
    BY_ADMINISTRATOR,
    assign,
    author_of,
    claim_on,
    origin_of,
    release,
    require_unclaimed,
    wrong,
)
from hearth.actions.imports.erasure import withdraw
from hearth.actions.imports.former_rights import old_roles, restore
from hearth.actions.imports.invitations import given_link, invitation_object
from hearth.core import names
from hearth.core.events.automod import ClaimRequestsUpdate
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.authors import ERASED, Claim, ImportedAuthor
from hearth.core.models.claims import (
    AuthorObject,
    AuthorsObject,
    AuthorsQuery,
    AuthorStep,
    AuthorStepped,
    ClaimRequestObject,
)
from hearth.core.models.search import ChannelSearchQuery
from hearth.core.models.users import user_object
from hearth.core.operations import OPERATIONS, operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.search import wanted
from hearth.core.wire import timestamp
from hearth.world.gate import call
from hearth.world.scopes import Audit, InGuild

MOST_REQUESTS = 100
"""Requests that one reply has. Answering them shows the next ones."""

COUNT_S = 1.0
"""Time for counting the messages of a page of authors. The remaining authors get no number."""

BEHIND_S = 2.0
"""Maximum delay of the search index for counting. With more, the numbers would be too low."""


@operation("GET", "/guilds/{guild_id}/imported-authors", needs=P.ADMINISTRATOR)
async def list_imported_authors(here: InGuild, query: AuthorsQuery) -> AuthorsObject:
    """Return the authors of an imported guild by ID, with their claims and the open requests."""
    world, directory, origin = here.world, here.world.directory, await origin_of(here)
    guild_id, text = origin.guild_id, names.normal(query.query).removeprefix("@")
    page = await directory.authors_after(guild_id, query.after, query.limit, text, query.claimed)
    requests = [] if query.after else await directory.claim_requests(guild_id, MOST_REQUESTS)
    asked = await directory.authors(guild_id, (each.author_id for each in requests))
    shown = await _objects(here, [*page, *asked])
    if query.with_counts:
        await _count_messages(here, [shown[each.id] for each in page])
    await world.load_users(each.user_id for each in requests)
    total, claimed = await directory.author_counts(guild_id)
    return AuthorsObject(
        service=origin.service,
        total=total,
        claimed=claimed,
        authors=[shown[each.id] for each in page],
        requests=[
            ClaimRequestObject(
                author=shown[each.author_id],
                user=user_object(world.user(each.user_id)),
                note=each.note,
                proof=each.proof,
                created_at=timestamp(each.at_ms),
            )
            for each in requests
            if each.author_id in shown
        ],
        invitation=await invitation_object(world, origin),
    )


async def _count_messages(here: InGuild, authors: Sequence[AuthorObject]) -> None:
    """Give unclaimed authors the number of their messages, which only the search index knows."""
    world, guild_id = here.world, here.guild.id
    search, indexing, begun = world.search, world.indexing, world.clock.now()
    if search is None or not indexing.ready or indexing.behind_s(begun) > BEHIND_S:
        return
    channels = [*here.snapshot.channels, *await world.directory.thread_ids(guild_id)]
    for each in authors:
        if each.claimed_by is None and not each.moving and world.clock.now() - begun < COUNT_S:
            query = ChannelSearchQuery(author_id=[int(each.id)], limit=1)
            if asked := wanted(query, guild_id, channels):
                each.message_count = (await search.find(asked)).total


async def _objects(here: InGuild, authors: Sequence[ImportedAuthor]) -> dict[int, AuthorObject]:
    world, guild_id, ids = here.world, here.guild.id, [each.id for each in authors]
    claims = {each.author_id: each for each in await world.directory.claims(guild_id, ids)}
    banned = {each.user_id for each in await world.directory.bans_among(guild_id, ids)}
    moving = {each.author_id for each in await world.directory.author_sweeps()}
    await world.load_users([*ids, *(each.user_id for each in claims.values())])
    shown: dict[int, AuthorObject] = {}
    for author in authors:
        one = shown[author.id] = AuthorObject(
            id=str(author.id),
            user=user_object(world.user(author.id)),
            roles=[str(role.id) for role in old_roles(here, author)],
            banned=author.id in banned,
            moving=author.id in moving,
        )
        if (claim := claims.get(author.id)) is not None:
            one.claimed_by = user_object(world.user(claim.user_id))
            one.proof, one.restored = claim.proof, claim.restored
    return shown


@operation("POST", "/guilds/{guild_id}/imported-authors/{author_id}", rate=Rate(30, per=10))
async def steer_imported_author(here: InGuild, author_id: int, body: AuthorStep) -> AuthorStepped:
    """Approve (`assign`) or decline a request, undo a claim, or erase an imported author.

    `restore` gives the old roles, overwrites and private threads, and `link` makes a personal link.
    All steps need ADMINISTRATOR, but people can `decline`, `release` and `erase` what is theirs.
    """
    world, at = here.world, {"guild_id": here.guild.id, "author_id": author_id}
    if body.step != "link":
        change = OPERATIONS["change_imported_author"]
        return (await call(world, change, here.who, at, body, reason=here.reason)).value
    here.require(P.ADMINISTRATOR)
    author = await author_of(here, author_id)
    await require_unclaimed(world, author)
    # Outside of the guild's lock, which a new invite needs.
    url = await given_link(here, author)
    # The link is as good as an assignment, so the audit log names who made it.
    made = [Change("personal_link", None, True)]
    await here.write_audit(Audit(AuditAction.MEMBER_UPDATE, author_id, made))
    return AuthorStepped(url=url)


@operation(name="change_imported_author", commits=True)
async def change_imported_author(here: InGuild, author_id: int, body: AuthorStep) -> AuthorStepped:
    """Take a step of `steer_imported_author` under the guild's lock."""
    world, me = here.world, here.who.user_id
    async with world.claiming.rows:
        claims = await world.directory.claims(here.guild.id, [author_id])
        mine = any(each.user_id == me for each in claims) and body.step in ("release", "erase")
        if not mine and not (body.step == "decline" and body.user_id == me):
            here.require(P.ADMINISTRATOR)
        author = await author_of(here, author_id)
        match body.step:
            case "assign":
                await require_unclaimed(world, author)
                member = here.member_of(body.user_id or 0)
                await _require_request(here, author, member.user_id)
                await assign(here, author, member.user_id, BY_ADMINISTRATOR)
            case "decline":
                requests = await world.directory.claim_requests_for(author_id)
                if named := [each for each in requests if each.user_id == body.user_id]:
                    await here.commit(delete=named, tell=[ClaimRequestsUpdate()])
            case "release":
                await release(here, author, await _claim(here, author))
            case "restore":
                return await restore(here, author, await _claim(here, author))
            case _:
                erased = [Change("imported_messages", None, "erased")]
                await here.write_audit(Audit(AuditAction.MEMBER_UPDATE, author_id, erased))
                await withdraw(world, author, ERASED)
                here.tell([ClaimRequestsUpdate()])
    return AuthorStepped()


async def _require_request(here: InGuild, author: ImportedAuthor, user_id: int) -> None:
    """Refuse to put words under the name of a member who has not asked. The operator may."""
    requests = await here.world.directory.claim_requests_for(author.id)
    if here.member is not None and all(each.user_id != user_id for each in requests):
        text = "This member has not asked for these messages. Send them a personal link."
        raise wrong("user_id", "NOT_REQUESTED", text)


async def _claim(here: InGuild, author: ImportedAuthor) -> Claim:
    claim = await claim_on(here.world, author)
    if claim is None:
        raise wrong("step", "AUTHOR_UNCLAIMED", "Nobody has claimed this author.")
    return claim
