"""Single sign-on with a provider on loopback: new accounts, links, proofs and ID tokens."""

import asyncio
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.people.sso import VISIT_S
from hearth.actions.people.tickets import SPENT
from hearth.commands.checkup_sso import check_sso
from hearth.config import ConfigError, load
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    BANNED,
    INVALID_FORM,
    REGISTRATION_CLOSED,
    ROUTE_NOT_FOUND,
    UNKNOWN_INVITE,
)
from hearth.core.totp import PERIOD_S
from hearth.edge.clock import Clock
from hearth.server.sso import providers_of
from tests.actions.accounts import (
    PASSWORD,
    add_passkey,
    code,
    do,
    enable,
    join,
    log_in,
    operate,
    problem,
    refused,
)
from tests.actions.console import Console, command
from tests.actions.house import ANN, GUILD, TEXT, House
from tests.harness import own_port
from tests.provider import Provider, provider

LOGIN, REGISTER = "login_with_sso", "register_with_sso"


@pytest.fixture(scope="module")
def running() -> Iterator[Provider]:
    with provider() as made:
        yield made


@pytest.fixture
def idp(running: Provider) -> Provider:
    running.reset()
    return running


def use(house: House, idp: Provider, mode: str = "open") -> None:
    """Give the server its provider, which has the real time."""
    config = load(None, idp.settings(new_accounts=mode))
    house.owner.providers = {**providers_of(config, Clock())}


async def back(house: House, idp: Provider, subject: str) -> dict[str, Any]:
    """Return the body that finishes a log-in."""
    return await idp.visit(await do(house, None, "start_sso_login", {"provider": "club"}), subject)


async def newcomer(house: House, idp: Provider, subject: str) -> dict[str, Any]:
    """Return the body that creates an account."""
    found = (await do(house, None, LOGIN, await back(house, idp, subject)))["newcomer"]
    return {key: found[key] for key in ("ticket", "global_name")} | {"username": subject}


async def member(house: House, idp: Provider, subject: str = "dan") -> str:
    """Return the token of a new account without a password."""
    use(house, idp)
    return (await do(house, None, REGISTER, await newcomer(house, idp, subject)))["token"]


async def mine(house: House, idp: Provider, token: str, purpose: str, subject: str) -> Any:
    """Return the body that finishes a visit of somebody who is logged in."""
    idp.claims = {"auth_time": int(house.clock.wall()), **idp.claims}
    body = {"provider": "club", "purpose": purpose, "password": PASSWORD}
    return await idp.visit(await do(house, token, "start_my_sso", body), subject)


async def proof(house: House, idp: Provider, token: str) -> str:
    body = await mine(house, idp, token, "proof", "dan")
    return (await do(house, token, "prove_with_sso", body))["proof"]


async def test_the_first_log_in_creates_an_account(house: House, idp: Provider) -> None:
    use(house, idp)
    await join(house, "dan")
    idp.claims = {"preferred_username": "Dän Ray@example.org", "name": "Dan\nRay"}
    found = (await do(house, None, LOGIN, await back(house, idp, "dan")))["newcomer"]
    assert (found["username"], found["global_name"]) == ("dan.ray", "Dan Ray")
    body = {"ticket": found["ticket"], "username": "dan"}
    assert await problem(house, None, REGISTER, body) == "USERNAME_ALREADY_TAKEN"
    token = (await do(house, None, REGISTER, {**body, "username": "ray"}))["token"]
    assert await problem(house, None, REGISTER, {**body, "username": "roy"}) == "INVALID_TICKET"
    idp.claims = {}
    again = (await do(house, None, LOGIN, await back(house, idp, "dan")))["login"]
    assert again["user_id"] == (await do(house, token, "get_my_user"))["id"]
    await refused(house, INVALID_FORM, None, "login", {"login": "ray", "password": "x"})


async def test_the_operator_decides_who_gets_an_account(house: House, idp: Provider) -> None:
    use(house, idp, "registration")
    invite = (await house.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    body = await newcomer(house, idp, "dan")
    await refused(house, REGISTRATION_CLOSED, None, REGISTER, body)
    await refused(house, UNKNOWN_INVITE, None, REGISTER, {**body, "invite": "none"})
    use(house, idp, "closed")
    await refused(house, REGISTRATION_CLOSED, None, REGISTER, {**body, "invite": invite})
    use(house, idp, "registration")
    token = (await do(house, None, REGISTER, {**body, "invite": invite}))["token"]
    me = int((await do(house, token, "get_my_user"))["id"])
    assert await house.owner.directory.guilds_of(me) == [GUILD]

    await house.call("ban_user_from_guild", ANN, guild_id=GUILD, user_id=me)
    token = (await do(house, None, LOGIN, await back(house, idp, "dan")))["login"]["token"]
    await refused(house, BANNED, token, "accept_invite", None, code=invite)
    await operate(house, "suspend_user", {"user": "dan"})
    body = {**await back(house, idp, "dan"), "undelete": True}
    await refused(house, ACCOUNT_DISABLED, None, LOGIN, body)


async def test_an_answer_needs_the_ticket_of_its_browser(house: House, idp: Provider) -> None:
    use(house, idp)
    body, other = await back(house, idp, "dan"), await back(house, idp, "eve")
    for change in (
        {"ticket": other["ticket"]},
        {"state": "ü"},
        {"provider": "work"},
        {"iss": "https://other.example.org"},
    ):
        assert await problem(house, None, LOGIN, body | change) == "INVALID_TICKET"
    assert await problem(house, None, LOGIN, {**body, "code": other["code"]}) == "PROVIDER_FAILED"
    await do(house, None, LOGIN, {**other, "iss": idp.issuer})
    house.clock.seconds += VISIT_S
    assert await problem(house, None, LOGIN, body) == "INVALID_TICKET"


async def test_an_operator_without_a_password_uses_the_console(house: House, idp: Provider) -> None:
    token = await member(house, idp)
    await command(house, "add_operator", user="dan")
    console = await Console.of(house, token)
    await refused(house, INVALID_FORM, token, "create_console_proof", {})
    await console.prove(password=await proof(house, idp, token))
    assert (await console.call("create_person", username="fay"))["username"] == "fay"


async def test_a_ticket_works_once(house: House, idp: Provider) -> None:
    use(house, idp)
    body = await newcomer(house, idp, "dan")
    token = (await do(house, None, REGISTER, body))["token"]
    started = await do(house, None, "start_sso_login", {"provider": "club"})
    # The provider gives a new code for each visit to the same address.
    visits = [await idp.visit(started, "dan") for _ in range(3)]
    both = [do(house, None, LOGIN, each) for each in visits[:2]]
    assert (
        sum(isinstance(r, dict) for r in await asyncio.gather(*both, return_exceptions=True)) == 1
    )
    assert await problem(house, None, LOGIN, visits[2]) == "INVALID_TICKET"
    await do(house, token, "delete_my_account", {"password": await proof(house, idp, token)})
    assert await problem(house, None, REGISTER, {**body, "username": "roy"}) == "INVALID_TICKET"
    house.clock.seconds += 2 * VISIT_S + 1
    await newcomer(house, idp, "dan")
    assert len(await house.owner.directory.links(SPENT)) == 1


@pytest.mark.parametrize("house", [1], indirect=True)
async def test_wrong_id_tokens_are_refused(
    house: House, idp: Provider, caplog: pytest.LogCaptureFixture
) -> None:
    from joserfc.jwk import ECKey, OctKey

    use(house, idp)
    for claims, key, reason in (
        ({"iss": "https://other.example.org"}, None, "another issuer"),
        ({"aud": "other"}, None, "another client"),
        ({"aud": ["hearth", "other"]}, None, "another client"),
        ({"azp": "other"}, None, "another client"),
        ({"nonce": "other"}, None, "another log-in"),
        ({"exp": int(time.time()) - 3600}, None, "not valid now"),
        ({"sub": "a\0b"}, None, "invalid subject"),
        ({"sub": 7}, None, "malformed"),
        ({"name": "Dan"}, ECKey.generate_key(), "not signed"),
        ({"name": "Dan"}, OctKey.generate_key(), "not signed"),
    ):
        idp.claims, idp.key = claims, key
        body = await back(house, idp, "dan")
        caplog.clear()
        assert await problem(house, None, LOGIN, body) == "PROVIDER_FAILED"
        assert reason in caplog.text
        assert body["code"] not in caplog.text


async def test_accounts_are_linked_and_unlinked(house: House, idp: Provider) -> None:
    use(house, idp)
    token, other, link = await join(house, "dan"), await join(house, "eve"), "link_identity"
    body = {"provider": "club", "purpose": "link"}
    assert await problem(house, token, "start_my_sso", body) == "PASSWORD_DOES_NOT_MATCH"
    for wrong in (await back(house, idp, "d"), await mine(house, idp, token, "proof", "d")):
        assert await problem(house, token, link, wrong) == "INVALID_TICKET"
    body = await mine(house, idp, token, "link", "d")
    assert await problem(house, other, link, body) == "INVALID_TICKET"
    id = int((await do(house, token, link, body))["id"])
    for who, subject in ((other, "d"), (token, "e")):
        body = await mine(house, idp, who, "link", subject)
        assert await problem(house, who, link, body) == "IDENTITY_LINKED"
    assert "login" in await do(house, None, LOGIN, await back(house, idp, "d"))
    body = {"password": PASSWORD}
    await refused(house, ROUTE_NOT_FOUND, other, "unlink_identity", body, identity_id=id)
    await problem(house, token, "unlink_identity", {"password": "wrong horse"}, identity_id=id)
    await do(house, token, "unlink_identity", body, identity_id=id)
    assert "newcomer" in await do(house, None, LOGIN, await back(house, idp, "d"))


async def test_an_account_needs_no_password(house: House, idp: Provider) -> None:
    token = await member(house, idp)
    await member(house, idp, "eve")
    body = await mine(house, idp, token, "proof", "eve")
    assert await problem(house, token, "prove_with_sso", body) == "OTHER_IDENTITY"
    idp.claims = {"auth_time": int(house.clock.wall()) - 3600}
    body = await mine(house, idp, token, "proof", "dan")
    assert await problem(house, token, "prove_with_sso", body) == "PROVIDER_FAILED"
    idp.claims = {}

    token = (await enable(house, token, await proof(house, idp, token)))["token"]
    asked = (await do(house, None, LOGIN, await back(house, idp, "dan")))["login"]
    assert "token" not in asked
    house.clock.seconds += PERIOD_S
    await do(house, None, "login_with_totp", {"ticket": asked["ticket"], "code": code(house)})
    body = {"password": await proof(house, idp, token)}
    await do(house, token, "regenerate_backup_codes", body)
    token = (await do(house, token, "update_my_user", {**body, "new_password": PASSWORD}))["token"]
    assert (await log_in(house, "dan"))["mfa"]
    await do(house, token, "delete_my_account", {"password": await proof(house, idp, token)})
    assert "newcomer" in await do(house, None, LOGIN, await back(house, idp, "dan"))


async def test_the_last_way_in_stays(house: House, idp: Provider) -> None:
    token = await member(house, idp)
    body = {"password": await proof(house, idp, token)}
    linked = {"identity_id": int((await do(house, token, "get_ways_in"))["identities"][0]["id"])}
    assert await problem(house, token, "unlink_identity", body, **linked) == "LAST_WAY_IN"
    _, id = await add_passkey(house, token, body["password"])
    # Ways that no longer work do not count.
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(house.owner.settings, "origin", "https://chat.example.org")
        assert await problem(house, token, "unlink_identity", body, **linked) == "LAST_WAY_IN"
    house.owner.providers = {}
    assert await problem(house, token, "delete_passkey", body, passkey_id=id) == "LAST_WAY_IN"
    await do(house, token, "unlink_identity", body, **linked)
    assert await problem(house, token, "delete_passkey", body, passkey_id=id) == "LAST_WAY_IN"


def test_the_doctor_names_what_is_wrong(idp: Provider) -> None:
    def troubles(**more: str) -> str:
        environ = {**idp.settings(**more), "HEARTH_HTTP_PUBLIC_URL": "https://chat.example.org"}
        findings = check_sso(load(None, environ))
        assert all(each.todo for each in findings if each.state != "ok")
        return " ".join(each.text for each in findings if each.state != "ok")

    assert troubles() == ""
    assert "refuses this client" in troubles(client_secret="wrong")
    assert "status 404" in troubles(issuer=f"{idp.issuer}/realms/none")
    closed = f"http://127.0.0.1:{own_port()}"
    assert "does not answer" in troubles(issuer=closed)
    for described, text in (
        ({"issuer": "https://other.example.org"}, "calls itself"),
        ({"authorization_endpoint": "javascript:x"}, "has no HTTPS"),
        ({"jwks_uri": closed}, "allowed_hosts"),
        ({"token_endpoint": None}, "describes no provider"),
        ({"id_token_signing_alg_values_supported": ["HS256"]}, "no key"),
        ({"code_challenge_methods_supported": []}, "PKCE"),
    ):
        idp.described = described
        assert text in troubles()


CLUB = "[sso.club]\nissuer = 'https://a.example'\nclient_id = 'x'\n"


def test_providers_come_from_the_file_and_the_environment(tmp_path: Path) -> None:
    file = tmp_path / "hearth.toml"
    file.write_text(CLUB + CLUB.replace("club", "work").replace("//a", "//b"))
    found = load(file, {"HEARTH_SSO_WORK_CLIENT_SECRET": "s"}).sso
    assert {id: each.client_secret for id, each in found.items()} == {"club": None, "work": "s"}
    for text, said in (
        ("[sso]\nissuer = 'https://a.example'", r"such as \[sso.club\]"),
        ("[sso.club]", "needs both issuer and client_id"),
        (CLUB.replace("club", "my_club"), "lowercase letters and digits"),
        (CLUB.replace("https", "http"), "must be a URL with https://"),
        (CLUB.replace("example", "example:99999"), "must be a URL with https://"),
        (CLUB + "client_secret = 12345", r"must be the text from the provider\.$"),
        (CLUB + "secret = 'x'", "has no key secret"),
        (CLUB + CLUB.replace("club", "work"), "the same issuer"),
    ):
        file.write_text(text)
        with pytest.raises(ConfigError, match=said):
            load(file, {})
