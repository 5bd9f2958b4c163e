"""An application for tests of OAuth2, and the steps of its flows."""

from typing import Any
from urllib.parse import parse_qsl, urlsplit

from msgspec.structs import replace

from hearth.core.operations import ANONYMOUS
from hearth.core.permissions import P
from hearth.core.users.models import Application, User, hash_client_secret
from hearth.runtime import oauth
from tests.support.actions.app import ANN, GUILD, MODS, AppHarness

APP, OTHER_APP = 5000, 5001
NO_TOKEN, BEARER = 0, 1
"""Callers in `AppHarness.call`: without a token, and with the last token given to `use_token`."""

SECRET = "the client secret"
REDIRECT_URI = "https://dashboard.example/back"


async def create_application(app: AppHarness, id: int = APP, **more: Any) -> None:
    """Save a public application of Ann with a client secret."""
    created = Application(
        id=id,
        bot_id=id,
        owner_id=ANN,
        name="Robot",
        bot_public=True,
        redirect_uris=(REDIRECT_URI, f"{REDIRECT_URI}?a=b"),
        secret_hash=hash_client_secret(SECRET),
    )
    await app.leader.save([User(id=id, username=f"robot{id}", bot=True), replace(created, **more)])
    app.bots.add(id)
    app.principals[NO_TOKEN] = ANONYMOUS


async def let_mods_manage(app: AppHarness, more: int = 0) -> None:
    """Give Cat's role MANAGE_GUILD, MANAGE_MESSAGES and `more`."""
    wish = {"permissions": P.MANAGE_GUILD | P.MANAGE_MESSAGES | more}
    await app.call("update_guild_role", ANN, wish, guild_id=GUILD, role_id=MODS)
    app.take_events()


def authorize_params(scope: str, **more: Any) -> dict[str, str]:
    """Return the parameters of a link to the page."""
    return {"client_id": str(APP), "scope": scope, **{k: str(v) for k, v in more.items()}}


async def authorize(
    app: AppHarness, who: int, query: dict[str, str], **body: Any
) -> dict[str, str]:
    """Grant a request, and return the parameters of the redirect."""
    created = await app.call("answer_oauth2_request", who, {"authorize": True, **body}, query=query)
    return dict(parse_qsl(urlsplit(created["location"]).query))


async def add_bot(app: AppHarness, who: int, permissions: int) -> None:
    """Add the bot to the guild."""
    await authorize(app, who, authorize_params("bot", permissions=permissions), guild_id=GUILD)


def token_form(grant_type: str, **more: Any) -> dict[str, Any]:
    """Return a request for a token."""
    return {"client_id": str(APP), "client_secret": SECRET, "grant_type": grant_type, **more}


async def obtain_tokens(app: AppHarness, who: int, scope: str, **body: Any) -> dict[str, Any]:
    """Go through the flow with a code, and return the tokens."""
    code = (await authorize(app, who, authorize_params(scope, response_type="code"), **body))[
        "code"
    ]
    return await app.call(
        "create_oauth2_token", NO_TOKEN, token_form("authorization_code", code=code)
    )


async def use_token(app: AppHarness, made: dict[str, Any]) -> bool:
    """Let `BEARER` call with an access token; return whether it is valid."""
    who = await oauth.authenticate_bearer(app.entry, made["access_token"])
    app.principals[BEARER] = who or ANONYMOUS
    return who is not None


VERIFIER = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"
PKCE = {
    "code_challenge": "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM",
    "code_challenge_method": "S256",
}
"""The example of RFC 7636."""
