"""The OpenID client against the replies and habits of common providers."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from aiohttp import test_utils, web
from joserfc import jwk, jwt

from hearth.core.retry import FailureKind
from hearth.core.service_health import OUTAGE_THRESHOLD_S
from hearth.core.users.auth.ports import SsoAuthRequest, SsoProfile, SsoProviderError
from hearth.net.outbound.oidc import OidcClient
from hearth.util.clock import SystemClock

VISIT = SsoAuthRequest(
    redirect_uri="http://127.0.0.1/", state="s", nonce="n", verifier="v", began_s=0
)
DISCOVERY = "/.well-known/openid-configuration"
CAT = SsoProfile(subject="1", username="cat", name="Cat")


class Provider(SystemClock):
    """A provider with names at UserInfo only. It sends the replies in `script` first."""

    client: OidcClient

    def __init__(self) -> None:
        self.script: dict[str, list[tuple[int, Any]]] = {}
        self.key, self.algorithm = jwk.ECKey.generate_key("P-256"), "ES256"
        self.allows_basic = True
        self.seconds = 0.0
        self.now = lambda: self.seconds

    def description(self) -> dict[str, Any]:
        issuer = self.client.issuer
        return {
            "issuer": issuer,
            "jwks_uri": f"{issuer}/keys",
            "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post"],
            **{f"{n}_endpoint": f"{issuer}/{n}" for n in ("authorization", "token", "userinfo")},
        }

    async def handle(self, request: web.BaseRequest) -> web.Response:
        status, body = 200, self.description()
        if self.script.get(request.path):
            status, body = self.script[request.path].pop(0)
        elif request.path == "/keys":
            body = {"keys": [self.key.as_dict(private=False)]}
        elif request.path == "/userinfo":
            assert request.headers["Authorization"] == "Bearer a"
            body = {"sub": "1", "preferred_username": "cat", "name": "Cat"}
        elif request.path == "/token":
            claims = {"iss": body["issuer"], "sub": "1", "aud": "id", "exp": 2**40, "nonce": "n"}
            token = jwt.encode({"alg": self.algorithm}, claims, self.key, [self.algorithm])
            body = {"id_token": token, "access_token": "a"}
            if not self.allows_basic and (await request.post()).get("client_secret") != "s3cret":
                status, body = 401, {"error": "invalid_client"}
        return web.json_response(body, status=status)

    async def log_in(self) -> SsoProfile:
        return await self.client.exchange_code(VISIT, "code")


@pytest.fixture
async def idp() -> AsyncIterator[Provider]:
    created = Provider()
    async with test_utils.RawTestServer(created.handle) as server:
        created.client = OidcClient(
            name="Club",
            issuer=str(server.make_url("")),
            client_id="id",
            client_secret="s3cret",
            new_accounts=None,
            clock=created,
        )
        yield created


@pytest.mark.parametrize(
    ("status", "error", "description", "failure"),
    [
        (400, "invalid_grant", "", FailureKind.ITEM),
        (400, "invalid_request", "AADSTS900144: code AADSTS7000222", FailureKind.ITEM),
        (403, "access_denied", "", FailureKind.ITEM),
        (400, "invalid_client", "wrong: s3cret", FailureKind.OPERATOR),
        (401, "unauthorized_client", "", FailureKind.OPERATOR),
        (401, "deleted_client", "", FailureKind.OPERATOR),
        (400, "invalid_request", "client_secret is missing.", FailureKind.OPERATOR),
        (400, "invalid_request", "AADSTS9002327: single-page", FailureKind.OPERATOR),
        (404, "Realm does not exist", "", FailureKind.OPERATOR),
        (200, None, "", FailureKind.OPERATOR),
        (400, "temporarily_unavailable", "", FailureKind.TEMPORARY),
        (429, "invalid_request", "", FailureKind.TEMPORARY),
    ],
)
async def test_token_errors(
    idp: Provider, status: int, error: str, description: str, failure: FailureKind
) -> None:
    idp.script["/token"] = [(status, {"error": error, "error_description": description})] * 4
    for alerting in ({FailureKind.OPERATOR}, {FailureKind.OPERATOR, FailureKind.TEMPORARY}):
        with pytest.raises(SsoProviderError) as failed:
            await idp.log_in()
        assert failed.value.failure is failure
        assert "s3cret" not in str(failed.value)
        assert bool(idp.client.problem) == (failure in alerting)
        idp.seconds += OUTAGE_THRESHOLD_S
    idp.script.clear()
    assert (await idp.log_in(), idp.client.problem) == (CAT, None)


@pytest.mark.parametrize("path", [DISCOVERY, "/token", "/keys", "/userinfo"])
async def test_a_login_survives_one_failure_of_any_endpoint(idp: Provider, path: str) -> None:
    idp.script[path] = [(503, {})]
    assert await idp.log_in() == CAT


async def test_keys_can_rotate_and_the_last_ones_bridge_an_outage(idp: Provider) -> None:
    await idp.log_in()
    idp.key, idp.algorithm = jwk.ECKey.generate_key("P-384"), "ES384"
    assert await idp.log_in() == CAT
    idp.seconds += 3600
    idp.script = {DISCOVERY: [(502, {})] * 2, "/keys": [(502, {})] * 2}
    assert await idp.log_in() == CAT
    idp.script["/keys"] = [(200, {"keys": []})]
    with pytest.raises(SsoProviderError, match="signing key"):
        await idp.log_in()


@pytest.mark.parametrize("reply", [(200, {"sub": "2", "name": "Other"}), (403, {}), (200, [])])
async def test_unusable_userinfo_costs_only_the_names(idp: Provider, reply: Any) -> None:
    idp.script["/userinfo"] = [reply]
    assert await idp.log_in() == SsoProfile(subject="1")


async def test_a_client_can_be_registered_for_secrets_in_the_form(idp: Provider) -> None:
    idp.allows_basic = False
    assert await idp.log_in() == CAT


async def test_a_multi_tenant_issuer_gets_advice(idp: Provider) -> None:
    idp.script[DISCOVERY] = [(200, idp.description() | {"issuer": "https://x/{tenantid}/v2.0"})]
    with pytest.raises(SsoProviderError, match="TENANT_ID"):
        await idp.client.login_url(VISIT)


async def test_a_probe_ends_only_a_problem_that_it_can_see(idp: Provider) -> None:
    idp.script[DISCOVERY] = [(404, {})] * 2
    with pytest.raises(SsoProviderError):
        await idp.client.login_url(VISIT)
    await idp.client.probe()
    assert idp.client.problem
    await idp.client.probe()
    assert idp.client.problem is None
    idp.script["/token"] = [(401, {"error": "invalid_client"})] * 2
    with pytest.raises(SsoProviderError):
        await idp.log_in()
    await idp.client.probe()
    assert idp.client.problem
