"""An application for tests of OAuth2, and the steps of its flows."""

from typing import Any
from urllib.parse import parse_qsl, urlsplit

from msgspec.structs import replace

from hearth.core.models.users import Application, User, hash_of_secret
from hearth.core.operations import ANONYMOUS
from hearth.core.permissions import P
from hearth.world import bearers
from tests.actions.house import ANN, GUILD, MODS, House

APP, OTHER_APP = 5000, 5001
NOBODY, BEARER = 0, 1
"""Callers in `House.call`: without a token, and with the last token given to `use`."""

SECRET = "the client secret"
BACK = "https://dashboard.example/back"


async def application(house: House, id: int = APP, **more: Any) -> None:
    """Save a public application of Ann with a client secret."""
    made = Application(
        id=id,
        bot_id=id,
        owner_id=ANN,
        name="Robot",
        bot_public=True,
        redirect_uris=(BACK, f"{BACK}?a=b"),
        secret_hash=hash_of_secret(SECRET),
    )
    await house.owner.save([User(id=id, username=f"robot{id}", bot=True), replace(made, **more)])
    house.bots.add(id)
    house.principals[NOBODY] = ANONYMOUS


async def let_mods_manage(house: House, more: int = 0) -> None:
    """Give Cat's role MANAGE_GUILD, MANAGE_MESSAGES and `more`."""
    wish = {"permissions": P.MANAGE_GUILD | P.MANAGE_MESSAGES | more}
    await house.call("update_guild_role", ANN, wish, guild_id=GUILD, role_id=MODS)
    house.told()


def link(scope: str, **more: Any) -> dict[str, str]:
    """Return the parameters of a link to the page."""
    return {"client_id": str(APP), "scope": scope, **{k: str(v) for k, v in more.items()}}


async def answer(house: House, who: int, query: dict[str, str], **body: Any) -> dict[str, str]:
    """Grant a request, and return the parameters of the redirect."""
    made = await house.call("answer_oauth2_request", who, {"authorize": True, **body}, query=query)
    return dict(parse_qsl(urlsplit(made["location"]).query))


async def add_bot(house: House, who: int, permissions: int) -> None:
    """Add the bot to the guild."""
    await answer(house, who, link("bot", permissions=permissions), guild_id=GUILD)


def form(grant_type: str, **more: Any) -> dict[str, Any]:
    """Return a request for a token."""
    return {"client_id": str(APP), "client_secret": SECRET, "grant_type": grant_type, **more}


async def tokens(house: House, who: int, scope: str, **body: Any) -> dict[str, Any]:
    """Go through the flow with a code, and return the tokens."""
    code = (await answer(house, who, link(scope, response_type="code"), **body))["code"]
    return await house.call("create_oauth2_token", NOBODY, form("authorization_code", code=code))


async def use(house: House, made: dict[str, Any]) -> bool:
    """Let `BEARER` call with an access token; return whether it is valid."""
    who = await bearers.authenticate(house.entry, made["access_token"])
    house.principals[BEARER] = who or ANONYMOUS
    return who is not None
