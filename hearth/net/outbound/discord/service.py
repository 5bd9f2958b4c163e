"""The Discord integration: import sources, bot messages and OAuth2 logins."""

import hashlib
import secrets
from collections.abc import Iterable

from yarl import URL

from hearth.core.caches import BoundedDict
from hearth.core.imports.foreign import ForeignUser
from hearth.core.imports.ports import BotGuild, BotReport, ImportSourceError
from hearth.core.permissions import P, permission_names
from hearth.core.retry import FailureKind
from hearth.net.outbound.discord.api import (
    BACKGROUND_RETRIES,
    INTERACTIVE_RETRIES,
    DiscordApi,
    DiscordHost,
    DiscordRejectedError,
    DiscordRetryPolicy,
    IncompleteResponseError,
    JsonObject,
    as_object,
    clean_token,
    request_json,
)
from hearth.net.outbound.discord.bot import IMPORT_PERMISSIONS, fetch_bot
from hearth.net.outbound.discord.bridge import DiscordBridge
from hearth.net.outbound.discord.errors import classify_discord_error, get_error_code
from hearth.net.outbound.discord.parsing import DISCORD_CDN_URL, DiscordParser, get_id, get_int
from hearth.net.outbound.discord.rate_limits import DiscordRateLimiter
from hearth.net.outbound.discord.source import DiscordSource
from hearth.net.outbound.policy import OutboundPolicy

MAX_RATE_LIMITERS = 32

_DISCORD_URL = "https://discord.com"


class DiscordService:
    """Implements `DiscordClient`. `hosts` are internal hosts that the operator allows."""

    def __init__(
        self,
        url: str,
        files_url: str,
        *,
        per_second: int,
        hosts: Iterable[str] = (),
        proxy: str | None = None,
        retry_policy: DiscordRetryPolicy = BACKGROUND_RETRIES,
    ) -> None:
        # URLs that the operator has put into the settings may be internal ones.
        custom_urls = [
            URL(base_url) for base_url in {url, files_url} - {_DISCORD_URL, DISCORD_CDN_URL}
        ]
        allowed_hosts = [
            f"{base_url.host_subcomponent}:{base_url.port}" for base_url in custom_urls
        ]
        self._policy = OutboundPolicy(hosts, proxy=proxy)
        self._site = DiscordHost(
            url=url,
            files_url=files_url,
            policy=OutboundPolicy([*allowed_hosts, *hosts], proxy=proxy),
        )
        self._per_second = per_second
        self._retry_policy = retry_policy
        self._rate_limiters = BoundedDict[bytes, DiscordRateLimiter](MAX_RATE_LIMITERS)

    def open_source(self, token: str, guild_id: int, address: str | None = None) -> DiscordSource:
        return DiscordSource(self._create_api(token, address), guild_id, self._retry_policy)

    def open_bridge(self, token: str, guild_id: int, address: str | None) -> DiscordBridge:
        """Return a guild as the other side of a bridge. Nothing is requested yet."""
        return DiscordBridge(self._create_api(token, address), clean_token(token), guild_id)

    async def describe_bot(self, token: str, address: str | None = None) -> BotReport:
        async with self._create_api(token, address) as api:
            bot = await fetch_bot(api)
            try:
                guilds = await api.get_list("/users/@me/guilds", limit=200, with_counts="true")
            except DiscordRejectedError as denied:
                raise ImportSourceError("source_strange", f"HTTP {denied.status}") from None
        invite = URL(f"{api.site.url}/oauth2/authorize") % {
            "client_id": bot.application_id,
            "scope": "bot",
        }
        return BotReport(
            id=str(bot.id),
            name=bot.name,
            # The bot also posts the invitation to the new guild.
            invite_url=str(invite % {"permissions": IMPORT_PERMISSIONS | P.SEND_MESSAGES}),
            administrator_invite_url=str(invite % {"permissions": P.ADMINISTRATOR}),
            missing_intents=bot.missing_intents,
            communities=[_parse_bot_guild(guild) for guild in guilds],
        )

    async def send_dm(
        self, token: str, user_id: int, text: str, address: str | None = None
    ) -> None:
        async with self._create_api(token, address) as api:
            try:
                channel = await api.post("/users/@me/channels", body={"recipient_id": str(user_id)})
                await _send_message(api, get_id(channel), text)
            except DiscordRejectedError:
                raise ImportSourceError("direct_refused") from None

    async def post_message(
        self, token: str, channel_id: int, text: str, address: str | None = None
    ) -> int:
        async with self._create_api(token, address) as api:
            try:
                return await _send_message(api, channel_id, text)
            except DiscordRejectedError:
                raise ImportSourceError("post_refused") from None

    def login_url(self, client_id: str, redirect_uri: str, state: str) -> str:
        query = {
            "response_type": "code",
            "client_id": client_id,
            "scope": "identify",
            "redirect_uri": redirect_uri,
            "state": state,
        }
        return str(URL(f"{self._site.url}/oauth2/authorize") % query)

    async def identify(
        self, client_id: str, client_secret: str, redirect_uri: str, code: str
    ) -> ForeignUser:
        """Exchange a code without retrying, since it is single-use. The token is discarded."""
        api = URL(f"{self._site.url}/api/v10")
        form = {
            "grant_type": "authorization_code",
            "client_id": client_id,
            "client_secret": client_secret,
            "redirect_uri": redirect_uri,
            "code": code,
        }
        try:
            async with self._site.create_session() as http:
                response, body = await request_json(
                    http, "POST", api / "oauth2/token", INTERACTIVE_RETRIES, data=form
                )
                _check_login_response(response.status, body)
                access = clean_token(str(as_object(body).get("access_token")))
                bearer = {"Authorization": f"Bearer {access}"}
                response, body = await request_json(
                    http, "GET", api / "users/@me", INTERACTIVE_RETRIES, headers=bearer
                )
                _check_login_response(response.status, body)
        except IncompleteResponseError:
            raise ImportSourceError("source_unreachable", api.host or "") from None
        return DiscordParser(self._site.files_url).parse_user(as_object(body))

    def _create_api(self, token: str, address: str | None) -> DiscordApi:
        """Return a client that shares its rate limits with all others of the same token."""
        token = clean_token(token)
        site = self._parse_hearth_host(address) if address else self._site
        key = hashlib.sha256(f"{site.url} {token}".encode()).digest()
        rate_limiter = self._rate_limiters.get(key) or DiscordRateLimiter(self._per_second)
        self._rate_limiters[key] = rate_limiter
        return DiscordApi(site, token, rate_limiter)

    def _parse_hearth_host(self, address: str) -> DiscordHost:
        """Parse a Hearth server URL entered by an operator."""
        address = address.strip()
        try:
            url = URL(address if "://" in address else f"https://{address}").origin()
            # Never send the token unencrypted over a public network.
            valid = url.scheme == "https" or self._policy.is_allowlisted(url)
        except ValueError:
            raise ImportSourceError("address_refused") from None
        if not valid:
            raise ImportSourceError("address_refused", url.host or "")
        return DiscordHost(url=str(url), files_url=f"{url}/cdn", policy=self._policy)


def _parse_bot_guild(guild: JsonObject) -> BotGuild:
    bits = get_int(guild, "permissions")
    administrator = bool(bits & P.ADMINISTRATOR or guild.get("owner"))
    return BotGuild(
        id=str(get_id(guild)),
        name=str(guild.get("name"))[:100],
        members=get_int(guild, "approximate_member_count") or None,
        administrator=administrator,
        lacks=[] if administrator else permission_names(IMPORT_PERMISSIONS & ~bits),
    )


async def _send_message(api: DiscordApi, channel_id: int, text: str) -> int:
    """Post a message. The nonce makes retries idempotent."""
    body = {
        "content": text,
        "allowed_mentions": {"parse": ()},
        "nonce": secrets.token_hex(12),
        "enforce_nonce": True,
    }
    return get_id(await api.post("/channels/{}/messages", channel_id, body=body))


def _check_login_response(status: int, body: object) -> None:
    """Raise the matching error if a login request failed."""
    if status == 429:
        raise ImportSourceError("rate_limited")
    if classify_discord_error("POST", status, get_error_code(body))[0] is FailureKind.TEMPORARY:
        raise IncompleteResponseError
    if status != 200:
        secret = as_object(body).get("error") == "invalid_client"
        raise ImportSourceError("application_refused" if secret else "login_refused")
