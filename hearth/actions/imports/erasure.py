"""People who asked for deletion: their removal from imported guilds, and from later imports."""

from hearth.actions.imports.claims import claim_on, open_ends, sweep_of
from hearth.core.commits import Noun
from hearth.core.imports.people import EVERYWHERE, PURGED, mark_of, nameless_user
from hearth.core.models.authors import ERASED, NAMELESS, ImportedAuthor, Objection
from hearth.core.operations import operation
from hearth.world.scopes import OfUser
from hearth.world.world import World


async def withdraw(world: World, author: ImportedAuthor, state: int) -> None:
    """Delete an author's name, picture and foreign ID; with ERASED also their messages.

    The objection holds for imports of this foreign community only, because anybody can write any
    ID into an export. The caller holds `world.claiming.rows`.
    """
    if state <= author.state:
        return
    directory = world.directory
    blank = ImportedAuthor(id=author.id, guild_id=author.guild_id, mark=author.mark, state=state)
    save: list[Noun] = [
        blank,
        nameless_user(author.id, author.guild_id),
        Objection(mark=author.mark, state=state),
    ]
    if state == ERASED:
        claim = await claim_on(world, author)
        save.append(sweep_of(world, author, claim and claim.user_id))
    picture = await directory.asset(f"avatars/{author.id}")
    delete: list[Noun] = [
        *([picture] if picture else []),
        *await open_ends(world, author),
        *await directory.former_access(author.id),
        *await directory.bans_among(author.guild_id, [author.id]),
    ]
    await world.save(save, delete=delete)
    world.claiming.waiting.set()


async def apply_objections(world: World) -> None:
    """Withdraw the authors whom a restore or a rollback has brought back."""
    async with world.claiming.rows:
        authors = await world.directory.objecting_authors()
        states = await world.directory.objections([author.mark for author in authors])
        for author in authors:
            await withdraw(world, author, states[author.mark])


async def object_everywhere(world: World, foreign_id: int) -> int:
    """Keep a person out of all imports, and erase them. Return the number of their guilds."""
    key, count = world.settings.key, 0
    async with world.claiming.rows:
        await world.write([Objection(mark=mark_of(key, EVERYWHERE, foreign_id), state=ERASED)])
        for origin in await world.directory.origins():
            mark = mark_of(key, origin.foreign_id, foreign_id)
            for author in await world.directory.authors_marked(origin.guild_id, [mark]):
                count += author.state != ERASED
                await withdraw(world, author, ERASED)
    return count


async def lift_everywhere(world: World, foreign_id: int) -> None:
    """Delete a person's objections: the one for all imports, and those of the imported guilds."""
    async with world.claiming.rows:
        places = {
            EVERYWHERE,
            PURGED,
            *(each.foreign_id for each in await world.directory.origins()),
        }
        marks = (mark_of(world.settings.key, each, foreign_id) for each in places)
        await world.write([], [Objection(mark=mark, state=ERASED) for mark in marks])


@operation(name="withdraw_claimed")
async def withdraw_claimed(here: OfUser) -> None:
    """Treat the authors of a deleted account like the account: nameless, or with `purge` erased.

    An older export of this server has the account's own ID, so that ID gets an objection too.
    """
    world, user_id = here.world, int(here.params["user_id"])
    state = ERASED if here.params.get("purge") else NAMELESS
    async with world.claiming.rows:
        places = [EVERYWHERE, PURGED] if state == ERASED else [EVERYWHERE]
        marks = (mark_of(world.settings.key, each, user_id) for each in places)
        await world.write([Objection(mark=mark, state=state) for mark in marks])
        for claim in await world.directory.claims_of(user_id):
            for author in await world.directory.authors(claim.guild_id, [claim.author_id]):
                await withdraw(world, author, state)
