"""Codes and personal links for imported authors, and the old community's bot that sends them."""

import hmac
import secrets

from msgspec.structs import replace

from hearth.actions.guilds.invites import find_invite
from hearth.actions.imports.authors import BOT_USE
from hearth.actions.imports.claims import wrong
from hearth.core.errors import Refused
from hearth.core.ids import MAX_ID
from hearth.core.models.authors import PRESENT, ClaimSecret, ImportedAuthor, Origin
from hearth.core.seal import keyed, unseal
from hearth.world.world import World

CODE, SENT_LINK, GIVEN_LINK = "code", "sent link", "given link"
"""The kinds of secrets. A link that the bot sends does not end the one from an administrator."""

MINUTE_MS = 60_000
DAY_MS = 1440 * MINUTE_MS

LIFETIME_MS = {CODE: 15 * MINUTE_MS, SENT_LINK: DAY_MS, GIVEN_LINK: 14 * DAY_MS}

DIGITS = 8
MOST_GUESSES = 5
"""Wrong guesses after which a code stops working."""

PAUSES_MS = (MINUTE_MS, 10 * MINUTE_MS, 60 * MINUTE_MS, DAY_MS, 7 * DAY_MS)
"""Time before the bot writes to the same person again: after the first message, the second, …"""

FORGIVEN_MS = 30 * DAY_MS
"""Time without a message after which the pauses begin anew."""

PER_SENDER, PER_GUILD = 10, 500
"""Maximum messages of the bot in an hour: for one person who asks, and for a whole guild."""

_RANDOM_LENGTH = 24
"""Random characters in the secret of a link. The code of its own invite can follow them."""

_OWNER_BYTES = 8
"""The first bytes of a code's hash name the person who asked for it."""


def bot_token(world: World, origin: Origin) -> str | None:
    """Return the token of the old community's bot, while it may be used."""
    if origin.bot_token is None or origin.bot_until_ms <= world.wall_ms():
        return None
    plain = unseal(world.settings.key, BOT_USE, origin.bot_token)
    return None if plain is None else plain.decode()


async def forget_old_bots(world: World) -> None:
    """Delete the tokens whose time is over."""
    async with world.claiming.rows:
        origins = await world.directory.origins()
        over = [o for o in origins if o.bot_token is not None and bot_token(world, o) is None]
        if over:
            await world.write([replace(each, bot_token=None) for each in over])


def is_within_limit(world: World, key: tuple[str, int | str, int], most: int) -> bool:
    """Count a message of the bot; return whether it is among the first `most` of the hour."""
    most = max(1, int(most * world.settings.scale))
    return not world.counters.calls.use(key, 1, most, world.clock.now(), 3600)


async def new_code(world: World, author: ImportedAuthor, user_id: int) -> str:
    """Return a code that only this person can use. Refuses if the bot must not write now."""
    code = f"{secrets.randbelow(10**DIGITS):0{DIGITS}}"
    await _store(world, author, CODE, _code_hash(world, author, user_id, code))
    return code


async def check_code(world: World, author: ImportedAuthor, user_id: int, typed: str) -> None:
    """Use up a code, or refuse. Only the guesses of the person who asked for the code count."""
    hash = _code_hash(world, author, user_id, "".join(typed.split()))
    async with world.claiming.rows:
        stored = {each.kind: each for each in await world.directory.claim_secrets(author.id)}
        row = stored.get(CODE)
        if (
            row is None
            or row.hash[:_OWNER_BYTES] != hash[:_OWNER_BYTES]
            or row.guesses >= MOST_GUESSES
            or row.expires_at_ms <= world.wall_ms()
        ):
            raise wrong("secret", "CODE_EXPIRED", "This code has expired. Ask for a new one.")
        if not hmac.compare_digest(row.hash, hash):
            await world.write([replace(row, guesses=row.guesses + 1)])
            raise wrong("secret", "CODE_WRONG", "Wrong code. Check the bot's latest message.")
        await world.write([replace(row, expires_at_ms=0)])


async def new_link(
    world: World, author: ImportedAuthor, kind: str, invite_code: str, *, own_invite: bool = False
) -> str:
    """Return a personal link. Its secret stands behind the "#", which browsers never send.

    With `own_invite`, the link ends with `invite_code`, and not with the invitation for everybody.
    """
    secret = f"{author.id}-{secrets.token_urlsafe(_RANDOM_LENGTH * 3 // 4)}"
    if own_invite:
        secret += invite_code
    await _store(world, author, kind, await _link_hash(world, author.guild_id, secret))
    return f"{invitation_url(world, invite_code)}#as={secret}"


def invitation_url(world: World, invite_code: str) -> str:
    """Return the address of the page that greets people from the old community."""
    return f"{world.settings.origin}/move/{invite_code}"


async def valid_code(world: World, origin: Origin) -> str | None:
    """Return the code of the invitation for everybody, unless it was revoked."""
    return await _if_valid(world, origin.invite_code)


async def _if_valid(world: World, code: str | None) -> str | None:
    try:
        return code and (await find_invite(world, code))[0].code
    except Refused:
        return None


async def linked_author(world: World, guild_id: int, secret: str) -> ImportedAuthor | None:
    """Return the author of a valid personal link for this guild."""
    id = secret.partition("-")[0]
    if not (id.isascii() and id.isdecimal() and len(id) < 20 and int(id) <= MAX_ID):
        return None
    hash, now = await _link_hash(world, guild_id, secret), world.wall_ms()
    for row in await world.directory.claim_secrets(int(id)):
        if row.expires_at_ms > now and hmac.compare_digest(row.hash, hash):
            found = await world.directory.authors(guild_id, [row.author_id])
            return next((each for each in found if each.state == PRESENT), None)
    return None


async def _store(world: World, author: ImportedAuthor, kind: str, hash: bytes) -> None:
    async with world.claiming.rows:
        now, made = world.wall_ms(), 0
        if kind != GIVEN_LINK:
            rows = await world.directory.claim_secrets(author.id)
            last = next((each for each in rows if each.kind == kind), None)
            if last is not None and now - last.made_at_ms < FORGIVEN_MS:
                made = last.made
                if now - last.made_at_ms < PAUSES_MS[min(made, len(PAUSES_MS)) - 1]:
                    raise too_soon()
            if not is_within_limit(world, ("claim messages", author.guild_id, 0), PER_GUILD):
                raise too_soon()
        row = ClaimSecret(
            author_id=author.id,
            kind=kind,
            hash=hash,
            expires_at_ms=now + LIFETIME_MS[kind],
            made_at_ms=now,
            made=made + 1,
        )
        await world.write([row])


def too_soon() -> Refused:
    """Return the refusal of one more message of the bot."""
    text = "The bot cannot send another message yet. Try again later, or ask an administrator."
    return wrong("step", "CODE_TOO_SOON", text)


def _code_hash(world: World, author: ImportedAuthor, user_id: int, code: str) -> bytes:
    key, owner = world.settings.key, f"{author.id}/{user_id}"
    whole = keyed(key, "claim code", f"{owner}/{code}".encode(errors="replace"))
    return keyed(key, "claim code", owner.encode())[:_OWNER_BYTES] + whole


async def _link_hash(world: World, guild_id: int, secret: str) -> bytes:
    """Return the hash of a link. It covers the link's invite, so the link ends with that."""
    code = secret.partition("-")[2][_RANDOM_LENGTH:]
    if not (code.isascii() and code.isalnum()):
        origin = await world.directory.origin(guild_id)
        code = origin and origin.invite_code
    text = f"{await _if_valid(world, code)}/{secret}"
    return keyed(world.settings.key, "claim link", text.encode(errors="replace"))
