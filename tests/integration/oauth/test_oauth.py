"""A dashboard logs users in with Authlib, and a bot on the gateway is added and capped."""

import asyncio
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

import aiohttp
import pytest
from authlib.integrations.base_client import OAuthError
from authlib.integrations.requests_client import OAuth2Session
from joserfc import jwt
from joserfc.jwk import KeySet

from hearth.core.permissions import P
from tests.support.harness import PASSWORD, Client, Gateway, Server
from tests.support.integration.guilds import GuildEnv

pytestmark = pytest.mark.usefixtures("clean_log")

BACK = "http://127.0.0.1:1/back"
VERIFIER = "v" * 64


@pytest.fixture(scope="module", params=[1, 2])
def server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Server]:
    """Start a server with one worker or two."""
    data = tmp_path_factory.mktemp("server") / "data"
    running = Server(data, HEARTH_SERVER_WORKERS=str(request.param)).start()
    yield running
    assert running.stop() == 0


@pytest.fixture
def password() -> str:
    return PASSWORD


async def new_bot(guild_env: GuildEnv) -> Client:
    """Return a public bot of Ann that is in no guild."""
    wish = {"username": f"dash{guild_env.ann.id}", "owner": guild_env.ann.name}
    created = guild_env.server.admin_call("create_bot", wish)
    bot = Client(guild_env.server, int(created["user_id"]), created["token"], name="dash", bot=True)
    guild_env.clients.append(bot)
    settings = {"bot_public": True, "redirect_uris": [BACK]}
    assert (await guild_env.ann.patch(f"/applications/{bot.id}", settings)).status == 200
    return bot


async def agree(who: Client, url: str, **body: Any) -> str:
    """Answer a link as the page does, and return the next address."""
    response = await who.post(
        f"/oauth2/authorize?{urlsplit(url).query}", {"authorize": True, **body}
    )
    assert response.status == 200, response.body
    return response.body["location"]


@pytest.mark.parametrize("method", ["client_secret_basic", "client_secret_post"])
async def test_authlib_logs_a_user_in(guild_env: GuildEnv, method: str) -> None:
    bot = await new_bot(guild_env)
    created = await guild_env.ann.post(f"/applications/{bot.id}/reset", {"password": PASSWORD})
    secret, api = created.body["secret"], f"{guild_env.server.url}/api/v10"
    with OAuth2Session(
        str(bot.id),
        secret,
        scope="openid identify guilds",
        redirect_uri=BACK,
        code_challenge_method="S256",
        token_endpoint_auth_method=method,
        revocation_endpoint_auth_method=method,
    ) as dashboard:
        dashboard.trust_env = False

        async def run(step: Any, *arguments: Any, **more: Any) -> Any:
            return await asyncio.to_thread(step, *arguments, **more)

        async def get(url: str, **more: Any) -> Any:
            assert urlsplit(url).port == urlsplit(api).port
            return (await run(dashboard.request, "GET", url, **more)).json()

        known = await get(
            f"{guild_env.server.url}/.well-known/openid-configuration", withhold_token=True
        )
        url, state = dashboard.create_authorization_url(
            known["authorization_endpoint"], code_verifier=VERIFIER, nonce="once"
        )
        back = {"authorization_response": await agree(guild_env.bob, url), "state": state}
        first = await run(
            dashboard.fetch_token, known["token_endpoint"], code_verifier=VERIFIER, **back
        )

        keys = KeySet.import_key_set(await get(known["jwks_uri"]))
        claims = jwt.decode(first["id_token"], keys, ["RS256"]).claims
        expected = {"iss": known["issuer"], "aud": str(bot.id), "nonce": "once"}
        assert claims.items() >= {**expected, "sub": str(guild_env.bob.id)}.items()
        assert (await get(known["userinfo_endpoint"]))["preferred_username"] == guild_env.bob.name
        assert (await get(f"{api}/users/@me"))["id"] == str(guild_env.bob.id)
        assert [item["id"] for item in await get(f"{api}/users/@me/guilds")] == [
            str(guild_env.guild)
        ]
        assert (await get(f"{api}/channels/{guild_env.channel}/messages"))["code"] == 0

        gateway = await Gateway.open(guild_env.server)
        await gateway.send(2, {"token": f"Bearer {first['access_token']}", "properties": {}})
        assert await gateway.closed() == 4004
        await gateway.close()

        second = await run(dashboard.refresh_token, known["token_endpoint"])
        assert (await get(f"{api}/oauth2/@me"))["user"]["id"] == str(guild_env.bob.id)
        revoked = await run(dashboard.revoke_token, known["revocation_endpoint"])
        assert (revoked.status_code, revoked.headers["Cache-Control"]) == (200, "no-store")
        assert (await get(f"{api}/users/@me"))["message"] == "401: Unauthorized"
        with pytest.raises(OAuthError, match="invalid_grant"):
            await run(dashboard.refresh_token, known["token_endpoint"])

        grant = {"grant_type": "client_credentials", "scope": "applications.commands.update"}
        await run(dashboard.fetch_token, known["token_endpoint"], **grant)
        assert await get(f"{api}/applications/{bot.id}/commands") == []
    log = guild_env.server.log.read_text()
    assert not [
        item for item in (secret, second["access_token"], second["refresh_token"]) if item in log
    ]


async def test_a_browser_at_the_route_of_the_api_reaches_the_page(server: Server) -> None:
    query = "client_id=1&scope=bot+identify&state=a%26b%0D%0A"
    url = f"{server.url}/api/oauth2/authorize?{query}"
    browser = aiohttp.ClientSession(headers={"Accept": "text/html"})
    async with browser, browser.get(url) as page:
        assert (page.status, page.url.path) == (200, "/oauth2/authorize")
        assert [*page.url.query.values()] == ["1", "bot identify", "a&b\r\n"]


async def test_other_sites_reach_the_routes_of_oauth2_only(server: Server) -> None:
    async def ask(method: str, path: str, **headers: str) -> tuple[int, str | None]:
        async with browser.request(method, server.url + path, headers=headers) as response:
            return response.status, response.headers.get("Access-Control-Allow-Origin")

    async with aiohttp.ClientSession(headers={"Origin": "https://dashboard.example"}) as browser:
        assert await ask("GET", "/.well-known/openid-configuration") == (200, "*")
        assert await ask("GET", "/api/oauth2/keys") == (200, "*")
        assert await ask("GET", "/api/users/@me") == (401, "*")
        assert await ask("GET", "/api/gateway") == (200, None)
        for method, path, expected in (
            ("POST", "/oauth2/token", (204, "*")),
            ("GET", "/users/@me", (204, "*")),
            ("PATCH", "/users/@me", (405, None)),
            ("POST", "/oauth2/authorize", (405, None)),
            ("POST", "/auth/login", (405, None)),
        ):
            wish = {"Access-Control-Request-Method": method}
            assert await ask("OPTIONS", f"/api{path}", **wish) == expected


async def test_a_capped_bot_stops_hearing_what_its_sponsor_loses(guild_env: GuildEnv) -> None:
    ann, bob, bot, guild = (
        guild_env.ann,
        guild_env.bob,
        await new_bot(guild_env),
        f"/guilds/{guild_env.guild}",
    )
    wish = {"name": "staff", "permissions": P.MANAGE_GUILD}
    staff = (await ann.post(f"{guild}/roles", wish)).body["id"]
    await ann.put(f"{guild}/members/{bob.id}/roles/{staff}")
    await ann.connect()
    gateway = await bot.connect()
    await agree(bob, f"?client_id={bot.id}&scope=bot&permissions=1024", guild_id=guild_env.guild)
    assert (await bot.event("GUILD_CREATE"))["id"] == str(guild_env.guild)
    added = await ann.event("INTEGRATION_CREATE")
    assert (added["guild_id"], added["user"]["id"]) == (str(guild_env.guild), str(bob.id))
    allowed = [
        {"id": guild_env.guild, "type": 0, "deny": P.VIEW_CHANNEL},
        {"id": staff, "type": 0, "allow": P.VIEW_CHANNEL},
        {"id": bot.id, "type": 1, "allow": P.VIEW_CHANNEL},
    ]
    wish = {"name": "staff", "permission_overwrites": allowed}
    hidden = (await ann.post(f"{guild}/channels", wish)).body["id"]
    assert (await bot.event("CHANNEL_CREATE"))["id"] == hidden

    await ann.delete(f"{guild}/members/{bob.id}/roles/{staff}")
    assert (await bot.event("CHANNEL_DELETE"))["id"] == hidden
    await ann.post(f"/channels/{hidden}/messages", {"content": "secret"})
    await guild_env.say(ann, "open")
    while (await bot.event("MESSAGE_CREATE"))["content"] != "open":
        pass

    await bob.delete(f"/users/@me/guilds/{guild_env.guild}")
    await guild_env.say(ann, "secret")
    assert await bot.event("GUILD_DELETE") == {"id": str(guild_env.guild), "unavailable": True}
    assert (await bot.get(f"{guild}/members/{ann.id}")).status == 403
    await ann.put(f"{guild}/bots/{bot.id}/sponsor")
    assert (await bot.event("GUILD_CREATE"))["id"] == str(guild_env.guild)
    await ann.delete(f"{guild}/integrations/{bot.id}")
    assert await bot.event("GUILD_DELETE") == {"id": str(guild_env.guild)}
    assert "secret" not in repr(gateway.dispatches)
    assert (await ann.event("INTEGRATION_DELETE"))["application_id"] == str(bot.id)
