"""An OpenID Connect client: discovery, the code flow with PKCE, ID tokens and refresh tokens."""

import asyncio
import hashlib
import math
from base64 import b64encode
from collections.abc import Generator, Iterable, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from ipaddress import ip_address
from typing import Any
from urllib.parse import quote

import msgspec
from aiohttp import (
    ClientConnectorCertificateError,
    ClientConnectorError,
    ClientError,
    ClientTimeout,
    ConnectionTimeoutError,
)
from msgspec import Struct
from msgspec.structs import replace
from yarl import URL

from hearth.core.operator.models import AlertText
from hearth.core.ports.clock import Clock
from hearth.core.retry import FailureKind, classify_status, parse_retry_after
from hearth.core.service_health import ServiceHealth
from hearth.core.users.auth.login_methods import base64url
from hearth.core.users.auth.ports import SsoAuthRequest, SsoProfile, SsoProviderError, SsoRejection
from hearth.core.users.auth.sso_policy import SsoPolicy
from hearth.net.outbound.oidc_errors import (
    classify_rejection,
    classify_token_error,
    describe_token_error,
)
from hearth.net.outbound.policy import BlockedHostError, OutboundPolicy

ALGORITHMS = "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"
"""Accepted ID token signature algorithms."""

TIMEOUT = ClientTimeout(total=6.0, connect=5.0)
"""Timeout per provider request. A login makes three of them."""

MAX_RESPONSE_BYTES = 1 << 20

DISCOVERY_PATH = "/.well-known/openid-configuration"

DISCOVERY_TTL_S = 300
"""How long a discovery document is cached."""

LEEWAY_S = 60
"""Allowed clock skew between the provider and this server."""

RETRY_DELAY_S, MAX_RETRY_DELAY_S = 0.25, 2.0
"""Minimum and maximum delay before the single retry."""

USERINFO_TIMEOUT_S = 3.0
"""Timeout for UserInfo at a login that needs only the user's names."""

PROFILE_CLAIMS = "name", "preferred_username", "given_name", "family_name", "nickname", "email"

IDLE_TOKEN_S = 75 * 60
"""Only an outage leaves a refresh token unused for so long."""

GOOGLE = "https://accounts.google.com"

_ISSUER_ALIASES = {"accounts.google.com": GOOGLE}
"""Google documents both forms for its ID tokens."""


class OidcDiscovery(Struct, kw_only=True):
    """The discovery document fields that Hearth uses."""

    issuer: str
    authorization_endpoint: str
    token_endpoint: str
    jwks_uri: str
    userinfo_endpoint: str | None = None
    id_token_signing_alg_values_supported: list[str] | None = None
    token_endpoint_auth_methods_supported: list[str] | None = None
    code_challenge_methods_supported: list[str] | None = None
    scopes_supported: list[str] | None = None
    grant_types_supported: list[str] | None = None


class IdTokenClaims(Struct, kw_only=True):
    """The parts of an ID token that Hearth reads."""

    iss: str
    sub: str
    aud: str | list[str]
    exp: float
    nonce: str = ""
    azp: str | None = None
    nbf: float | None = None
    auth_time: float | None = None
    preferred_username: Any = None
    name: Any = None


class RefreshState(Struct, kw_only=True):
    """A refresh token, with the facts that tell its revocation from its mere expiry."""

    subject: str
    client_id: str
    groups_in_id_token: bool = False
    token: str = ""
    rotates: bool = True
    expires_at_s: float | None = None
    issued_at_s: float = 0.0
    has_userinfo: bool | None = None
    """Whether UserInfo has described this user. None if it has not responded yet."""


class OidcClient:
    """An SSO provider client. `hosts` are allowed internal hosts besides the issuer's own."""

    def __init__(
        self,
        *,
        name: str,
        issuer: str,
        client_id: str,
        client_secret: str | None,
        new_accounts: str | None,
        clock: Clock,
        policy: SsoPolicy | None = None,
        scopes: str | None = None,
        prompt_consent: bool = True,
        hosts: Iterable[str] = (),
        proxy: str | None = None,
    ) -> None:
        self.name = name
        self.issuer = issuer.rstrip("/")
        self.new_accounts = new_accounts
        self.policy = policy or SsoPolicy()
        self._scopes = scopes
        self._prompt_consent = prompt_consent
        self._client_id = client_id
        self._client_secret = client_secret
        self._clock = clock
        self._started_at = clock.wall()
        issuer_url = URL(issuer)
        self._outbound = OutboundPolicy(
            [f"{issuer_url.host_subcomponent}:{issuer_url.port}", *hosts], proxy=proxy
        )
        self._discovery: tuple[float, OidcDiscovery] | None = None
        self._keys: dict[str, Any] | None = None
        self._auth_method = "client_secret_basic"
        self._has_failed_discovery = False
        """Whether the last failed login got no further than the discovery document."""
        self._health = ServiceHealth()
        self._health.connect(self._report)
        self.problem: str | None = None
        self.retry_at = -math.inf

    async def login_url(self, visit: SsoAuthRequest) -> str:
        """Return the provider's authorization URL for a login attempt."""
        with self._track_health(is_discovery=True):
            discovery = await self.discover()
        scopes = self.choose_scopes(discovery)
        query = {
            "response_type": "code",
            "client_id": self._client_id,
            "redirect_uri": visit.redirect_uri,
            "scope": " ".join(scopes),
            "state": visit.state,
            "nonce": visit.nonce,
            "code_challenge": base64url(hashlib.sha256(visit.verifier.encode()).digest()),
            "code_challenge_method": "S256",
        }
        if visit.max_age_s is not None:
            query["max_age"] = str(visit.max_age_s)
        is_google = self.issuer == GOOGLE
        prompts = ["select_account" if is_google else "login"] if visit.force_login else []
        if is_google and self.policy.recheck_s:
            query["access_type"] = "offline"
        # Offline access needs consent. Entra would ask an administrator for it at every login.
        is_offline = "offline_access" in scopes or "access_type" in query
        if is_offline and self._prompt_consent and ".microsoftonline." not in self.issuer:
            prompts.append("consent")
        if prompts:
            query["prompt"] = " ".join(prompts)
        return str(URL(discovery.authorization_endpoint).update_query(query))

    def choose_scopes(self, discovery: OidcDiscovery) -> list[str]:
        """Return the scopes to request. Providers reject those that they don't know."""
        if self._scopes is not None:
            return [*dict.fromkeys(["openid", *self._scopes.replace(",", " ").split()])]
        needs = {"offline_access": self.policy.recheck_s, "groups": self.policy.uses_groups}
        return ["openid", "profile", *filter(needs.get, discovery.scopes_supported or ())]

    async def exchange_code(self, visit: SsoAuthRequest, code: str) -> SsoProfile:
        """Exchange an authorization code, and return the authenticated user."""
        with self._track_health():
            status, tokens = await self.request_tokens(visit, code)
            token = tokens.get("id_token")
            if status != 200 or not isinstance(token, str):
                text = f"The provider gave no ID token: {describe_token_error(status, tokens)}."
                raise SsoProviderError(text, classify_token_error(status, tokens))
            claims, raw = await self._read_id_token(token, visit)
        self._health.record_success(self._clock.now())
        state = RefreshState(subject=claims.sub, client_id=self._client_id)
        return await self._build_profile(state, tokens, raw)

    async def refresh(self, token: bytes, *, maybe_used: bool) -> SsoProfile | SsoRejection:
        """Use a refresh token, and return its user's current groups and next token."""
        state = msgspec.msgpack.decode(token, type=RefreshState)
        is_idle = self._clock.wall() > state.issued_at_s + IDLE_TOKEN_S
        # A return to a snapshot looks like a restart, but its tokens are spent.
        may_be_spent = self.is_inherited(token, self._started_at)
        revoked = SsoRejection.IDLE if is_idle or may_be_spent else SsoRejection.REMOVED
        if (
            (maybe_used and state.rotates)
            or state.client_id != self._client_id
            or (state.expires_at_s is not None and state.expires_at_s < self._clock.wall())
        ):
            revoked = SsoRejection.EXPIRED
        # A retry after a lost response would use the token twice.
        form = {"grant_type": "refresh_token", "refresh_token": state.token}
        status, tokens = await self._post_grant(form, retry=False)
        is_strict = self.policy.locks_on_rejection
        if rejection := classify_rejection(status, tokens, revoked, is_strict=is_strict):
            return rejection
        if status != 200 or "access_token" not in tokens:
            text = f"The provider responds with {describe_token_error(status, tokens)}."
            failure = classify_token_error(status, tokens)
            raise SsoProviderError(text, failure, maybe_processed=status >= 500 and status != 503)
        self._health.record_success(self._clock.now())
        return await self._build_profile(state, tokens, None)

    def is_inherited(self, token: bytes, since: float) -> bool:
        """Return whether a token is older than the Unix time `since`, and may work only once."""
        state = msgspec.msgpack.decode(token, type=RefreshState)
        return state.rotates and state.issued_at_s < since

    async def probe(self) -> None:
        """Clear a `problem` with the discovery document once the provider serves it again."""
        if self.problem is None or not self._has_failed_discovery:
            return
        with suppress(SsoProviderError):
            await self.discover()
            self._health.record_success(self._clock.now())

    async def find_outage(self) -> str:
        """Return why logins fail, as far as that is known without a token."""
        try:
            await self._get(f"{self.issuer}{DISCOVERY_PATH}")
        except SsoProviderError as error:
            return str(error)
        return "The last login failed." if self.problem else ""

    async def _build_profile(
        self, state: RefreshState, tokens: Mapping[str, Any], login: Mapping[str, Any] | None
    ) -> SsoProfile:
        """Return the user, and the next refresh token, which no error may lose.

        `login` has the claims of a login's ID token.
        """
        token, lifetime_s = tokens.get("refresh_token"), tokens.get("refresh_expires_in")
        token = token if token and isinstance(token, str) else state.token
        state = replace(state, token=token, rotates=token != state.token)
        state.issued_at_s = self._clock.wall()
        if lifetime_s and isinstance(lifetime_s, int):
            state.expires_at_s = self._clock.wall() + lifetime_s - LEEWAY_S
        profile, claims = SsoProfile(subject=state.subject), login or {}
        info: dict[str, Any] = {}
        try:
            if login is None and isinstance(id_token := tokens.get("id_token"), str):
                _, claims = await self._read_id_token(id_token, None)
                if claims["sub"] != state.subject:
                    raise SsoProviderError("The ID token is for another user.")
            info = await self._confirm_user(state, tokens, claims, is_login=login is not None)
            if self.policy.uses_groups:
                profile = replace(profile, groups=self._choose_groups(state, claims, info))
        except SsoProviderError as error:
            profile = replace(profile, problem=str(error), failure=error.failure)
        username, name = (
            _clean_claim(claims.get(key)) or _clean_claim(info.get(key))
            for key in ("preferred_username", "name")
        )
        encoded = msgspec.msgpack.encode(state) if token and self.policy.recheck_s else None
        return replace(profile, username=username, name=name, refresh_token=encoded)

    async def _confirm_user(
        self,
        state: RefreshState,
        tokens: Mapping[str, Any],
        claims: Mapping[str, Any],
        *,
        is_login: bool,
    ) -> dict[str, Any]:
        """Return the claims of UserInfo. Raise unless the provider still knows the user.

        Authelia refreshes tokens without looking the user up. Only UserInfo then loses its profile.
        """
        has_rules = self.policy.recheck_s or self.policy.uses_groups
        if not has_rules and claims.get("preferred_username") and claims.get("name"):
            return {}
        needs_groups = self.policy.uses_groups and self._read_groups(claims) is None
        # UserInfo only adds to a login, or to an ID token if it has never described the user.
        is_vouched = not state.has_userinfo and self._describes_user(claims)
        is_optional = not needs_groups and (is_login or is_vouched or state.has_userinfo is False)
        try:
            async with asyncio.timeout(USERINFO_TIMEOUT_S if is_login and is_optional else None):
                info = await self._fetch_userinfo(tokens, state.subject)
        except (SsoProviderError, TimeoutError):
            if is_optional:
                return {}
            raise
        is_described = self._describes_user(info)
        if is_described or is_login:
            state.has_userinfo = is_described
        if not (is_described or is_vouched or is_optional):
            raise SsoProviderError("UserInfo has no names or groups.", FailureKind.ITEM)
        return info

    def _describes_user(self, claims: Mapping[str, Any]) -> bool:
        has_groups = self.policy.uses_groups and self._read_groups(claims) is not None
        return has_groups or any(map(claims.get, PROFILE_CLAIMS))

    def _choose_groups(
        self, state: RefreshState, claims: Mapping[str, Any], info: Mapping[str, Any]
    ) -> tuple[str, ...]:
        """Return a user's groups. UserInfo wins, as a refreshed ID token can repeat old claims."""
        in_token, in_userinfo = self._read_groups(claims), self._read_groups(info)
        state.groups_in_id_token |= in_token is not None
        groups = in_token if in_userinfo is None else in_userinfo
        if groups is None and not claims and state.groups_in_id_token:
            raise SsoProviderError("The provider sends groups only at login. Add them to UserInfo.")
        return groups or ()  # Keycloak and Dex omit an empty claim.

    def _read_groups(self, claims: Mapping[str, Any]) -> tuple[str, ...] | None:
        try:
            groups = self.policy.read_groups(claims)
        except ValueError as error:
            raise SsoProviderError(f"{error} Let the provider send a list of groups.") from None
        is_omitted = self.policy.groups_claim in str(claims.get("_claim_names", ""))
        if groups is None and (is_omitted or claims.get("hasgroups")):
            raise SsoProviderError(
                "A user has too many groups for an ID token. Let the provider send only those"
                " that are assigned to this application."
            )
        return groups

    async def _read_id_token(
        self, token: str, visit: SsoAuthRequest | None
    ) -> tuple[IdTokenClaims, dict[str, Any]]:
        verified = None
        if visit is None and self._keys:
            with suppress(SsoProviderError):
                verified = await asyncio.to_thread(_verify_signature, token, self._keys)
        # Keys are fetched on every login, so the provider can revoke them at any time.
        claims, raw = verified or await asyncio.to_thread(
            _verify_signature, token, await self.fetch_keys()
        )
        self._validate_claims(claims, visit, (await self.discover()).issuer)
        return claims, raw

    async def _fetch_userinfo(self, tokens: Mapping[str, Any], subject: str) -> dict[str, Any]:
        """Return the claims of the UserInfo endpoint, if there is one."""
        url, token = (await self.discover()).userinfo_endpoint, tokens.get("access_token")
        if not (url and is_secure_url(url) and isinstance(token, str)):
            return {}
        status, info = await self._request("GET", url, {"Authorization": f"Bearer {token}"}, None)
        if info.get("sub") != subject:  # OpenID Connect Core, section 5.3.2.
            text = f"{url} does not describe the user (status {status})."
            raise SsoProviderError(text, FailureKind.ITEM)
        return info

    @contextmanager
    def _track_health(self, *, is_discovery: bool = False) -> Generator[None]:
        """Set `problem` after a failure that needs the operator, or after a long outage."""
        try:
            yield
        except SsoProviderError as error:
            self._has_failed_discovery = is_discovery
            problem = AlertText(f"Logins with {self.name} fail. {error}", "")
            self._health.record_failure(error.failure, problem, self._clock.now())
            raise

    def _report(self, problem: AlertText | None) -> None:
        self.problem = None if problem is None else problem.text

    def _validate_claims(
        self, claims: IdTokenClaims, visit: SsoAuthRequest | None, issuer: str
    ) -> None:
        """Raise `SsoProviderError` unless the ID token was issued for this client and login."""
        wall = self._clock.wall()
        audience = [claims.aud] if isinstance(claims.aud, str) else claims.aud
        party = claims.azp or (audience[0] if len(audience) == 1 else None)
        if _ISSUER_ALIASES.get(claims.iss, claims.iss) != issuer:
            raise SsoProviderError("The ID token names another issuer.")
        if self._client_id not in audience or party != self._client_id:
            raise SsoProviderError("The ID token is for another client.")
        if visit is not None and claims.nonce != visit.nonce:
            raise SsoProviderError("The ID token belongs to another login.", FailureKind.ITEM)
        if not (claims.nbf or 0) - LEEWAY_S <= wall < claims.exp + LEEWAY_S:
            raise SsoProviderError(
                "The ID token is not valid now. Check the clocks of both servers."
            )
        if not 1 <= len(claims.sub) <= 255 or not claims.sub.isprintable():
            raise SsoProviderError("The ID token has an invalid subject.", FailureKind.ITEM)
        # Some providers ignore `max_age` and omit `auth_time`, so we rely on their session.
        if visit is None or visit.max_age_s is None or claims.auth_time is None:
            return
        if claims.auth_time < visit.began_s - visit.max_age_s - LEEWAY_S:
            raise SsoProviderError(
                "The provider did not ask the user to log in again.", FailureKind.ITEM
            )

    async def discover(self) -> OidcDiscovery:
        """Return the provider's discovery document. Raises `SsoProviderError`."""
        now = self._clock.now()
        if self._discovery is not None and now < self._discovery[0]:
            return self._discovery[1]
        url = f"{self.issuer}{DISCOVERY_PATH}"
        try:
            discovery = msgspec.convert(await self._get(url), OidcDiscovery)
        except msgspec.ValidationError as error:
            raise SsoProviderError(f"{url} describes no provider: {error}.") from None
        except SsoProviderError as error:
            if self._discovery is None or error.failure is not FailureKind.TEMPORARY:
                raise
            discovery = self._discovery[1]
        if "{tenantid}" in discovery.issuer:
            raise SsoProviderError(
                "This issuer stands for many tenants. Set issuer to that of yours:"
                " https://login.microsoftonline.com/TENANT_ID/v2.0."
            )
        if discovery.issuer.rstrip("/") != self.issuer:
            raise SsoProviderError(f"The provider calls itself {discovery.issuer[:200]!r}.")
        for item in (
            discovery.authorization_endpoint,
            discovery.token_endpoint,
            discovery.jwks_uri,
        ):
            if not is_secure_url(item):
                raise SsoProviderError(f"The provider's URL {item[:200]!r} has no HTTPS.")
        self._discovery = now + DISCOVERY_TTL_S, discovery
        return discovery

    async def fetch_keys(self) -> dict[str, Any]:
        """Return the provider's public keys, as a JWK set. Raises `SsoProviderError`."""
        try:
            self._keys = await self._get((await self.discover()).jwks_uri)
        except SsoProviderError as error:
            if self._keys is None or error.failure is not FailureKind.TEMPORARY:
                raise
        return self._keys

    async def request_tokens(self, visit: SsoAuthRequest, code: str) -> tuple[int, dict[str, Any]]:
        """Return the token endpoint's status and body. Raises `SsoProviderError`."""
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "redirect_uri": visit.redirect_uri,
            "code_verifier": visit.verifier,
        }
        return await self._post_grant(form)

    async def _post_grant(
        self, form: dict[str, str], *, retry: bool = True
    ) -> tuple[int, dict[str, Any]]:
        discovery = await self.discover()
        post = partial(self._request, "POST", discovery.token_endpoint, retry=retry)
        secret = self._client_secret
        if secret is None:
            return await post({}, form | {"client_id": self._client_id})
        pair = f"{quote(self._client_id, safe='')}:{quote(secret, safe='')}"
        requests: dict[str, tuple[dict[str, str], dict[str, str]]] = {
            "client_secret_basic": (
                {"Authorization": f"Basic {b64encode(pair.encode()).decode()}"},
                form,
            ),
            "client_secret_post": (
                {},
                form | {"client_id": self._client_id, "client_secret": secret},
            ),
        }
        supported = discovery.token_endpoint_auth_methods_supported or ["client_secret_basic"]
        methods = [request for request in requests if request in supported] or [
            "client_secret_post"
        ]
        # Authelia lists both methods, but allows each client only one.
        first, *others = sorted(methods, key=lambda item: item != self._auth_method)
        status, response = await post(*requests[first])
        if others and response.get("error") in ("invalid_client", "unauthorized_client"):
            status, response = await post(*requests[others[0]])
            if status == 200:
                self._auth_method = others[0]
        return status, response

    async def _get(self, url: str) -> dict[str, Any]:
        status, response = await self._request("GET", url, {}, None)
        if status != 200:
            temporary = classify_status(status) is FailureKind.TEMPORARY
            failure = FailureKind.TEMPORARY if temporary else FailureKind.OPERATOR
            raise SsoProviderError(f"{url} responds with status {status}.", failure)
        return response

    async def _request(
        self,
        method: str,
        url: str,
        headers: Mapping[str, str],
        form: Mapping[str, str] | None,
        *,
        retry: bool = True,
    ) -> tuple[int, dict[str, Any]]:
        """Return the status of a request, and its JSON object; an empty one for other content."""
        headers = {**headers, "Accept": "application/json"}
        body = bytearray()
        try:
            async with (
                self._outbound.create_session(timeout=TIMEOUT) as http,
                http.request(
                    method, url, headers=headers, data=form, allow_redirects=False
                ) as response,
            ):
                async for chunk in response.content.iter_any():
                    body += chunk
                    if len(body) > MAX_RESPONSE_BYTES:
                        raise SsoProviderError(f"The response from {url} is too long.")
        except BlockedHostError as error:
            raise SsoProviderError(f"{error} Add the host to outside.allowed_hosts.") from None
        except ClientConnectorCertificateError:
            raise SsoProviderError(
                f"This machine does not trust the certificate of {url}."
            ) from None
        except (ClientError, OSError, TimeoutError, ValueError) as error:
            text = f"{url} does not answer ({type(error).__name__})."
            sent = bool(form) and not isinstance(
                error, ClientConnectorError | ConnectionTimeoutError
            )
            raise SsoProviderError(text, FailureKind.TEMPORARY, maybe_processed=sent) from None
        if classify_status(response.status) is FailureKind.TEMPORARY:
            wait_s = parse_retry_after(response.headers.get("Retry-After"), self._clock.wall())
            self.retry_at = max(self.retry_at, self._clock.now() + wait_s)
            if retry and wait_s <= MAX_RETRY_DELAY_S:
                await asyncio.sleep(max(wait_s, RETRY_DELAY_S))
                return await self._request(method, url, headers, form, retry=False)
        try:
            return response.status, msgspec.json.decode(body, type=dict[str, Any])
        except (ValueError, RecursionError, msgspec.DecodeError):
            return response.status, {}


def is_secure_url(address: str) -> bool:
    """Return whether a URL is safe from eavesdropping: HTTPS or loopback."""
    try:
        url = URL(address)
        host = url.raw_host
        if not host or not address.isprintable() or url.scheme not in ("http", "https"):
            return False
        return url.scheme == "https" or host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False


def _verify_signature(token: str, keys: Mapping[str, Any]) -> tuple[IdTokenClaims, dict[str, Any]]:
    """Verify an ID token's signature and return its standard claims, and all of them. Blocking."""
    from joserfc import jwk, jws

    registry = jws.JWSRegistry(algorithms=ALGORITHMS, strict_check_header=False)
    registry.max_header_length = MAX_RESPONSE_BYTES  # Some providers put their certificates there.
    for item in filter_signing_keys(keys):
        try:
            signed = jws.deserialize_compact(token, jwk.import_key(item), registry=registry)
        except Exception:  # noqa: BLE001, S112  (another key may fit, whatever is wrong with this one)
            continue
        try:
            raw = msgspec.json.decode(signed.payload, type=dict[str, Any])
            return msgspec.convert(raw, IdTokenClaims), raw
        except (ValueError, msgspec.DecodeError) as error:
            raise SsoProviderError(f"The ID token is malformed: {error}.") from None
    raise SsoProviderError(
        "The ID token is not signed with a key of the provider. Give the client an RSA or EC"
        " signing key, and turn off token encryption."
    )


def filter_signing_keys(keys: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the keys of a JWK set that can check signatures of `ALGORITHMS`."""
    try:
        listed = msgspec.convert(keys.get("keys"), list[dict[str, Any]])
    except msgspec.ValidationError:
        return []
    return [
        jwk
        for jwk in listed
        if jwk.get("kty") in ("RSA", "EC")
        and jwk.get("use", "sig") == "sig"
        and jwk.get("alg", ALGORITHMS[0]) in ALGORITHMS
    ]


def _clean_claim(value: object) -> str:
    return value[:200] if isinstance(value, str) else ""
