"""Honors deletion requests: removes users from imported guilds and from future imports.

A deleted account's messages are reimported anonymously unless they were purged. Mentions and
reactions keep an erased author's ID without a name.
"""

from hearth.actions.imports.claims.assignment import (
    build_author_sweep,
    find_claim,
    list_pending_claim_rows,
)
from hearth.actions.messages.pages.erasure import purge_page_edits
from hearth.core.commits import Entity
from hearth.core.imports.authors import ALL_GUILDS, PURGED, build_anonymous_user, hash_author_id
from hearth.core.imports.claims.models import ANONYMIZED, ERASED, ImportedAuthor, Objection
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildLeaderScope, SystemUserScope


async def withdraw_author(runtime: Runtime, author: ImportedAuthor, state: int) -> None:
    """Delete an author's name, avatar and foreign ID, and with ERASED their messages too.

    The objection applies only to imports of this source guild, because anyone can put any ID in an
    export. The caller must lead the guild and hold `runtime.claims.lock`.
    """
    if state <= author.state:
        return
    metadata = runtime.metadata
    blank = ImportedAuthor(id=author.id, guild_id=author.guild_id, mark=author.mark, state=state)
    save: list[Entity] = [
        blank,
        build_anonymous_user(author.id, author.guild_id),
        Objection(mark=author.mark, state=state),
    ]
    if state == ERASED:
        await purge_page_edits(runtime, [author.id])
        claim = await find_claim(runtime, author)
        save.append(build_author_sweep(runtime, author, claim and claim.user_id))
    image = await metadata.asset(f"avatars/{author.id}")
    delete: list[Entity] = [
        *([image] if image else []),
        *await metadata.character_avatars(author.id),
        *await list_pending_claim_rows(runtime, author),
        *await metadata.list_former_access(author.id),
        *await metadata.bans_for_users(author.guild_id, [author.id]),
    ]
    await runtime.save(save, delete=delete)
    runtime.claims.wakeup.set()


@operation(name="withdraw_author")
async def withdraw_author_by_hash(scope: GuildLeaderScope, id_hash: str, state: int) -> bool:
    """Withdraw a guild's author, if it has this one. Return whether that changed anything."""
    runtime = scope.runtime
    async with runtime.claims.lock:
        if await _is_lifted(scope):
            return False
        authors = await runtime.metadata.get_authors_by_hash(scope.aggregate.id, [id_hash])
        for author in authors:
            await withdraw_author(runtime, author, state)
        if await _is_lifted(scope):  # The lock doesn't stop another leader from lifting it.
            await runtime.write([], [Objection(mark=id_hash, state=state)])
    return any(author.state < state for author in authors)


async def _is_lifted(scope: GuildLeaderScope) -> bool:
    """Return whether this step belongs to a global objection that no longer exists."""
    mark = scope.params.get("objection")
    return mark is not None and not await scope.runtime.metadata.get_objections([str(mark)])


# On a crash: an outbox entry repeats the step.
async def _withdraw_in(runtime: Runtime, guild_id: int, id_hash: str, state: int) -> bool:
    params = {"guild_id": guild_id, "id_hash": id_hash, "state": state}
    return await dispatch(runtime, withdraw_author_by_hash, SYSTEM, params)


async def apply_objections(runtime: Runtime) -> None:
    """Withdraw the authors whom a restore or a rollback has brought back."""
    authors = await runtime.metadata.objecting_authors()
    states = await runtime.metadata.get_objections([author.mark for author in authors])
    for author in authors:
        if author.mark in states:
            await _withdraw_in(runtime, author.guild_id, author.mark, states[author.mark])


async def add_global_objection(runtime: Runtime, foreign_id: int) -> int:
    """Erase a user and exclude them from all imports. Return the number of affected guilds."""
    key, count = runtime.settings.key, 0

    async def find_hashes() -> dict[int, str]:
        origins = await runtime.metadata.list_import_origins()
        return {each.guild_id: hash_author_id(key, each.foreign_id, foreign_id) for each in origins}

    objection = Objection(mark=hash_author_id(key, ALL_GUILDS, foreign_id), state=ERASED)
    params = {"state": ERASED, "objection": objection.mark}
    steps = [
        Step("withdraw_author", {"guild_id": guild_id, "id_hash": id_hash, **params})
        for guild_id, id_hash in (await find_hashes()).items()
    ]
    with runtime.outbox.on_failure(0, *steps) as entries:
        # A running import either sees this row, or has stored its author before the withdrawal.
        await runtime.write([objection, *entries])
        for guild_id, id_hash in (await find_hashes()).items():
            count += await _withdraw_in(runtime, guild_id, id_hash, ERASED)
    return count


async def remove_objections(runtime: Runtime, foreign_id: int) -> None:
    """Delete a user's global objection and their per-guild objections."""
    async with runtime.claims.lock:
        guild_ids = {
            ALL_GUILDS,
            PURGED,
            *(origin.foreign_id for origin in await runtime.metadata.list_import_origins()),
        }
        hashes = (
            hash_author_id(runtime.settings.key, guild_id, foreign_id) for guild_id in guild_ids
        )
        await runtime.write([], [Objection(mark=id_hash, state=ERASED) for id_hash in hashes])


@operation(name="withdraw_claimed")
async def withdraw_claimed_authors(scope: SystemUserScope) -> None:
    """Anonymize the authors claimed by a deleted account, or erase them with `purge`.

    Older exports of this server contain the account's own ID, so that ID gets an objection too.
    """
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    state = ERASED if scope.params.get("purge") else ANONYMIZED
    guild_ids = [ALL_GUILDS, PURGED] if state == ERASED else [ALL_GUILDS]
    hashes = (hash_author_id(runtime.settings.key, guild_id, user_id) for guild_id in guild_ids)
    await runtime.write([Objection(mark=id_hash, state=state) for id_hash in hashes])
    for claim in await runtime.metadata.list_user_claims(user_id):
        for author in await runtime.metadata.get_authors(claim.guild_id, [claim.author_id]):
            await _withdraw_in(runtime, author.guild_id, author.mark, state)
