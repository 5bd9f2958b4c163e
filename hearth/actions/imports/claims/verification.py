"""Verifies claims on imported authors by code, personal link, Discord login or manual request."""

from hearth.actions.imports.claims import claim_secrets
from hearth.actions.imports.claims.assignment import (
    ClaimSubmission,
    claim_error,
    load_user_object,
    require_author,
    require_origin,
    require_unclaimed,
    submit_claim,
)
from hearth.actions.imports.claims.claim_secrets import MAX_HOURLY_PER_SENDER, get_bot_token
from hearth.actions.users.auth import tickets
from hearth.core.errors import USERS_ONLY, ApiError
from hearth.core.i18n.negotiation import get_translations
from hearth.core.idempotency import Action
from hearth.core.imports.authors import hash_author_id
from hearth.core.imports.claims.forms import ClaimForm, ClaimOutcome, MyAuthorObject, MyClaimsObject
from hearth.core.imports.claims.models import DISCORD, PRESENT, ImportedAuthor, ImportOrigin
from hearth.core.imports.ports import ImportSourceError
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users import usernames
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

LOGIN_TIMEOUT_S = 600
"""Time allowed to complete a Discord login."""


class ClaimantScope(GuildScope):
    """Admits human members of `guild_id`."""

    def authorize(self) -> None:
        super().authorize()
        if self.caller.kind != "user":
            raise ApiError(USERS_ONLY)


def redirect_uri(origin: str) -> str:
    """Return the OAuth2 redirect URI for Discord logins."""
    return f"{origin}/move/back"


@operation("GET", "/guilds/{guild_id}/claims", extension=True)
async def list_my_claims(scope: ClaimantScope) -> MyClaimsObject:
    """List the caller's claims and claim requests, and the available verification methods."""
    runtime, caller_id, origin = scope.runtime, scope.caller.user_id, await require_origin(scope)
    claims = await runtime.metadata.list_user_claims(caller_id)
    moving = {sweep.author_id for sweep in await runtime.metadata.list_author_sweeps()}
    rows = [*claims, *await runtime.metadata.list_user_claim_requests(caller_id)]
    claimed = {claim.author_id for claim in claims}
    authors = await runtime.metadata.get_authors(origin.guild_id, (row.author_id for row in rows))
    return MyClaimsObject(
        service=origin.service,
        bot=get_bot_token(runtime, origin) is not None,
        login=_has_login(runtime, origin),
        authors=[
            MyAuthorObject(
                author=await load_user_object(runtime, author.id),
                claimed=author.id in claimed,
                moving=author.id in moving,
            )
            for author in authors
            if author.state == PRESENT
        ],
    )


# On a crash: the effect is that of a lost response.
@operation(
    "POST", "/guilds/{guild_id}/claims", rate=Rate(15, per=60), extension=True, retry=Action()
)
async def claim_imported_author(scope: ClaimantScope, body: ClaimForm) -> ClaimOutcome:
    """Run one step of claiming an imported author's messages. A claim grants no permissions."""
    runtime, origin = scope.runtime, await require_origin(scope)
    if author := await _find_own_author(scope, body):
        return ClaimOutcome(result="claimed", author=await load_user_object(runtime, author.id))
    proof: str | None = body.step
    match body.step:
        case "start_login":
            return _start_login(scope, origin)
        case "send_code":
            author = await _get_requested_author(scope, body)
            await _send_code(scope, origin, author)
            return ClaimOutcome(result="sent", author=await load_user_object(runtime, author.id))
        case "code":
            author = await _get_requested_author(scope, body)
            await claim_secrets.verify_code(runtime, author, scope.caller.user_id, body.secret)
        case "link":
            author = await claim_secrets.resolve_link(runtime, origin.guild_id, body.secret)
            if author is None:
                text = "This personal link has expired or was used. Ask for a new one."
                raise claim_error("secret", "LINK_EXPIRED", text)
        case "login":
            author = await _finish_login(scope, origin, body)
        case "request":
            author, proof = await _get_requested_author(scope, body), None
    # Take the guild lock only now, because Discord can be slow.
    params = {"guild_id": origin.guild_id}
    is_claimed = await dispatch(
        runtime, submit_claim, scope.caller, params, ClaimSubmission(author.id, proof, body.note)
    )
    result = "claimed" if is_claimed else "requested"
    return ClaimOutcome(result=result, author=await load_user_object(runtime, author.id))


async def _find_own_author(scope: GuildScope, body: ClaimForm) -> ImportedAuthor | None:
    """Return the author that a request names, if the caller has already claimed them."""
    runtime, guild_id = scope.runtime, scope.guild.id
    if body.step not in ("link", "code", "request"):
        return None
    claims = await runtime.metadata.list_user_claims(scope.caller.user_id)
    own = await runtime.metadata.get_authors(guild_id, [claim.author_id for claim in claims])
    if body.step == "link":
        return next((author for author in own if body.secret.startswith(f"{author.id}-")), None)
    named = await find_author_by_username(runtime, guild_id, body.username)
    author_id = body.author_id or (named and named.id)
    return next((author for author in own if author.id == author_id), None)


async def find_author_by_username(
    runtime: Runtime, guild_id: int, username: str
) -> ImportedAuthor | None:
    """Return the author with this former username, if there is exactly one."""
    name = usernames.parse_username(username)
    authors = await runtime.metadata.find_authors_by_username(guild_id, name) if name else []
    return authors[0] if len(authors) == 1 else None


async def _get_requested_author(scope: GuildScope, body: ClaimForm) -> ImportedAuthor:
    """Return the unclaimed human author that a request refers to, or raise."""
    runtime = scope.runtime
    if body.author_id is not None:
        author = await require_author(scope, body.author_id)
    else:
        author = await find_author_by_username(runtime, scope.guild.id, body.username)
    if author is None or (await load_user_object(runtime, author.id)).bot:
        text = "No single user had this username. Open your profile at one of your old messages."
        raise claim_error("username", "AUTHOR_NOT_FOUND", text)
    await require_unclaimed(runtime, author)
    return author


async def _send_code(scope: GuildScope, origin: ImportOrigin, author: ImportedAuthor) -> None:
    runtime, caller_id = scope.runtime, scope.caller.user_id
    token = get_bot_token(runtime, origin)
    if token is None or author.foreign_id is None:
        raise _unavailable_error()
    if not await claim_secrets.try_consume_quota(
        runtime, ("claim codes", 0, caller_id), MAX_HOURLY_PER_SENDER
    ):
        raise claim_secrets.too_soon_error()
    code = await claim_secrets.create_code(runtime, author, caller_id)
    username = (await load_user_object(runtime, caller_id)).username
    text = get_translations(scope.guild.preferred_locale).claim_code.format(
        server=runtime.settings.origin, account=username, code=code
    )
    try:
        await runtime.imports.discord().send_dm(token, author.foreign_id, text)
    except ImportSourceError as failed:
        if failed.reason == "direct_refused":
            message = "The bot cannot write to you. Allow direct messages in the old community."
            raise claim_error("step", "CODE_NOT_DELIVERED", message) from None
        message = "The bot does not work at the moment. Try again later, or ask an administrator."
        raise claim_error("step", "BOT_FAILED", message) from None


def _has_login(runtime: Runtime, origin: ImportOrigin) -> bool:
    return origin.service == DISCORD and runtime.settings.discord_login is not None


def _get_client_credentials(scope: GuildScope, origin: ImportOrigin) -> tuple[str, str]:
    """Return the client ID and the secret for a login, or raise."""
    login = scope.runtime.settings.discord_login
    if login is None or origin.service != DISCORD:
        raise _unavailable_error()
    return login


def _start_login(scope: GuildScope, origin: ImportOrigin) -> ClaimOutcome:
    runtime, (client_id, _) = scope.runtime, _get_client_credentials(scope, origin)
    ticket = tickets.issue(
        runtime, tickets.session_purpose(scope, "claim"), origin.guild_id, LOGIN_TIMEOUT_S
    )
    # The redirect page reads the guild ID from the state.
    state, redirect = f"{origin.guild_id}.{ticket}", redirect_uri(runtime.settings.origin)
    return ClaimOutcome(
        result="started", url=runtime.imports.discord().login_url(client_id, redirect, state)
    )


async def _finish_login(scope: GuildScope, origin: ImportOrigin, body: ClaimForm) -> ImportedAuthor:
    """Complete a Discord login that this session started, and return the matching author."""
    runtime, (client_id, secret) = scope.runtime, _get_client_credentials(scope, origin)
    failed = claim_error(
        "secret", "LOGIN_FAILED", "The login has expired or was rejected. Try again."
    )
    ticket = body.state.partition(".")[2]
    if (
        tickets.read(runtime, tickets.session_purpose(scope, "claim"), ticket, int)
        != origin.guild_id
    ):
        raise failed
    redirect = redirect_uri(runtime.settings.origin)
    try:
        user = await runtime.imports.discord().identify(client_id, secret, redirect, body.secret)
    except ImportSourceError:
        raise failed from None
    id_hash = hash_author_id(runtime.settings.key, origin.foreign_id, user.id)
    for author in await runtime.metadata.get_authors_by_hash(origin.guild_id, [id_hash]):
        if author.state == PRESENT:
            return author
    text = "This account was not in the old community. Log in with another one."
    raise claim_error("secret", "NOT_AN_AUTHOR", text)


def _unavailable_error() -> ApiError:
    text = "This proof is not set up here. Ask an administrator instead."
    return claim_error("step", "PROOF_NOT_OFFERED", text)
