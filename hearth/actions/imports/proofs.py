"""A member's ways to claim an imported author: a code, a personal link, a log-in or a request."""

from hearth.actions.imports import claim_secrets
from hearth.actions.imports.claim_secrets import PER_SENDER, bot_token
from hearth.actions.imports.claims import (
    Proven,
    author_of,
    origin_of,
    require_unclaimed,
    shown_user,
    wrong,
)
from hearth.actions.people import tickets
from hearth.core import names
from hearth.core.errors import USERS_ONLY, Refused
from hearth.core.imports.letters import code_letter
from hearth.core.imports.people import mark_of
from hearth.core.limits import Rate
from hearth.core.models.authors import DISCORD, PRESENT, ImportedAuthor, Origin
from hearth.core.models.claims import ClaimAsked, ClaimOutcome, MyAuthorObject, MyClaimsObject
from hearth.core.operations import OPERATIONS, operation
from hearth.core.ports.imports import SourceFailed
from hearth.world.gate import call
from hearth.world.scopes import InGuild
from hearth.world.world import World

LOGIN_S = 600
"""Time for a log-in with Discord."""


class AsClaimer(InGuild):
    """For members of the guild `guild_id` who are people."""

    def admit(self) -> None:
        super().admit()
        if self.who.kind != "user":
            raise Refused(USERS_ONLY)


def redirect_uri(origin: str) -> str:
    """Return the page of the client to which Discord sends people back."""
    return f"{origin}/move/back"


@operation("GET", "/guilds/{guild_id}/claims")
async def list_my_claims(here: AsClaimer) -> MyClaimsObject:
    """Return the imported authors whom the caller has claimed or asked for, and the proofs."""
    world, me, origin = here.world, here.who.user_id, await origin_of(here)
    claims = await world.directory.claims_of(me)
    moving = {each.author_id for each in await world.directory.author_sweeps()}
    rows = [*claims, *await world.directory.claim_requests_of(me)]
    claimed = {each.author_id for each in claims}
    authors = await world.directory.authors(origin.guild_id, (each.author_id for each in rows))
    return MyClaimsObject(
        service=origin.service,
        bot=bot_token(world, origin) is not None,
        login=_has_login(world, origin),
        authors=[
            MyAuthorObject(
                author=await shown_user(world, each.id),
                claimed=each.id in claimed,
                moving=each.id in moving,
            )
            for each in authors
            if each.state == PRESENT
        ],
    )


@operation("POST", "/guilds/{guild_id}/claims", rate=Rate(15, per=60))
async def claim_imported_author(here: AsClaimer, body: ClaimAsked) -> ClaimOutcome:
    """Take one step towards owning the messages of an imported author. A claim gives no rights."""
    world, origin = here.world, await origin_of(here)
    proof: str | None = body.step
    match body.step:
        case "start_login":
            return _start_login(here, origin)
        case "send_code":
            author = await _named(here, body)
            await _send_code(here, origin, author)
            return ClaimOutcome(result="sent", author=await shown_user(world, author.id))
        case "code":
            author = await _named(here, body)
            await claim_secrets.check_code(world, author, here.who.user_id, body.secret)
        case "link":
            author = await claim_secrets.linked_author(world, origin.guild_id, body.secret)
            if author is None:
                text = "This personal link has expired or was used. Ask for a new one."
                raise wrong("secret", "LINK_EXPIRED", text)
        case "login":
            author = await _logged_in(here, origin, body)
        case "request":
            author, proof = await _named(here, body), None
    # The guild's lock is taken only now: Discord can be slow.
    settle, at = OPERATIONS["settle_claim"], {"guild_id": origin.guild_id}
    reply = await call(world, settle, here.who, at, Proven(author.id, proof, body.note))
    result = "claimed" if reply.value else "requested"
    return ClaimOutcome(result=result, author=await shown_user(world, author.id))


async def author_named(world: World, guild_id: int, username: str) -> ImportedAuthor | None:
    """Return the only author with an old username."""
    name = names.normal(username).removeprefix("@")
    found = await world.directory.authors_named(guild_id, name) if name else []
    return found[0] if len(found) == 1 else None


async def _named(here: InGuild, body: ClaimAsked) -> ImportedAuthor:
    """Return the unclaimed person whom a request names, or refuse."""
    world = here.world
    if body.author_id is not None:
        author = await author_of(here, body.author_id)
    else:
        author = await author_named(world, here.guild.id, body.username)
    if author is None or (await shown_user(world, author.id)).bot:
        text = "No single person had this username. Open your profile at one of your old messages."
        raise wrong("username", "AUTHOR_NOT_FOUND", text)
    await require_unclaimed(world, author)
    return author


async def _send_code(here: InGuild, origin: Origin, author: ImportedAuthor) -> None:
    world, me = here.world, here.who.user_id
    token = bot_token(world, origin)
    if token is None or author.foreign_id is None:
        raise _not_offered()
    if not claim_secrets.is_within_limit(world, ("claim codes", 0, me), PER_SENDER):
        raise claim_secrets.too_soon()
    code = await claim_secrets.new_code(world, author, me)
    asker = (await shown_user(world, me)).username
    text = code_letter(here.guild.preferred_locale, world.settings.origin, asker, code)
    try:
        await world.discord().send_direct(token, author.foreign_id, text)
    except SourceFailed as failed:
        if failed.reason == "direct_refused":
            said = "The bot cannot write to you. Allow direct messages in the old community."
            raise wrong("step", "CODE_NOT_DELIVERED", said) from None
        said = "The bot does not work at the moment. Try again later, or ask an administrator."
        raise wrong("step", "BOT_FAILED", said) from None


def _has_login(world: World, origin: Origin) -> bool:
    return origin.service == DISCORD and world.settings.discord_login is not None


def _application(here: InGuild, origin: Origin) -> tuple[str, str]:
    """Return the client ID and the secret for a log-in, or refuse."""
    login = here.world.settings.discord_login
    if login is None or origin.service != DISCORD:
        raise _not_offered()
    return login


def _start_login(here: InGuild, origin: Origin) -> ClaimOutcome:
    world, (client_id, _) = here.world, _application(here, origin)
    ticket = tickets.issue(world, tickets.in_session(here, "claim"), origin.guild_id, LOGIN_S)
    # The page to which people return reads the guild from the state.
    state, back = f"{origin.guild_id}.{ticket}", redirect_uri(world.settings.origin)
    return ClaimOutcome(result="started", url=world.discord().login_url(client_id, back, state))


async def _logged_in(here: InGuild, origin: Origin, body: ClaimAsked) -> ImportedAuthor:
    """Return the author who has logged in with Discord, in a log-in that this session began."""
    world, (client_id, secret) = here.world, _application(here, origin)
    failed = wrong("secret", "LOGIN_FAILED", "The log-in has expired or was refused. Begin again.")
    ticket = body.state.partition(".")[2]
    if tickets.read(world, tickets.in_session(here, "claim"), ticket, int) != origin.guild_id:
        raise failed
    back = redirect_uri(world.settings.origin)
    try:
        person = await world.discord().identify(client_id, secret, back, body.secret)
    except SourceFailed:
        raise failed from None
    mark = mark_of(world.settings.key, origin.foreign_id, person.id)
    for author in await world.directory.authors_marked(origin.guild_id, [mark]):
        if author.state == PRESENT:
            return author
    text = "This account was not in the old community. Log in with another one."
    raise wrong("secret", "NOT_AN_AUTHOR", text)


def _not_offered() -> Refused:
    text = "This proof is not set up here. Ask an administrator instead."
    return wrong("step", "PROOF_NOT_OFFERED", text)
