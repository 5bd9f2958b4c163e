"""Everything that Hearth asks of Discord: sources, the bot's messages, and logins."""

import hashlib
import secrets
from collections.abc import Iterable

from yarl import URL

from hearth.core.imports.foreign import ForeignUser
from hearth.core.permissions import P, names
from hearth.core.ports.discord import BotCommunity, BotReport
from hearth.core.ports.imports import SourceFailed
from hearth.core.retry import Failure
from hearth.net.outside.addresses import Outside
from hearth.net.outside.discord.api import (
    HURRIED,
    PATIENT,
    Api,
    Denied,
    Object,
    Patience,
    Site,
    Unanswered,
    as_object,
    clean_token,
    exchange,
)
from hearth.net.outside.discord.bot import NEEDED, find_bot
from hearth.net.outside.discord.failures import classify, code_of
from hearth.net.outside.discord.limits import Limits
from hearth.net.outside.discord.reading import DISCORD_FILES, Reader, amount, id_of
from hearth.net.outside.discord.source import DiscordSource

KEPT_LIMITS = 32
"""Maximum tokens whose rate limits are remembered."""

_DISCORD = "https://discord.com"


class DiscordService:
    """Implements the port `Discord`. `hosts` are internal hosts that the operator allows."""

    def __init__(
        self,
        url: str,
        files_url: str,
        *,
        per_second: int,
        hosts: Iterable[str] = (),
        proxy: str | None = None,
        patience: Patience = PATIENT,
    ) -> None:
        # Addresses that the operator has put into the settings may be internal ones.
        chosen = [URL(each) for each in {url, files_url} - {_DISCORD, DISCORD_FILES}]
        own = [f"{each.host_subcomponent}:{each.port}" for each in chosen]
        self._outside = Outside(hosts, proxy=proxy)
        self._site = Site(
            url=url, files_url=files_url, outside=Outside([*own, *hosts], proxy=proxy)
        )
        self._per_second = per_second
        self._patience = patience
        self._limits: dict[bytes, Limits] = {}

    def source(self, token: str, guild_id: int, address: str | None = None) -> DiscordSource:
        """See the port."""
        return DiscordSource(self._api(token, address), guild_id, self._patience)

    async def describe_bot(self, token: str, address: str | None = None) -> BotReport:
        """See the port."""
        async with self._api(token, address) as api:
            bot = await find_bot(api)
            try:
                guilds = await api.many("/users/@me/guilds", limit=200, with_counts="true")
            except Denied as denied:
                raise SourceFailed("source_strange", f"HTTP {denied.status}") from None
        invite = URL(f"{api.site.url}/oauth2/authorize") % {
            "client_id": bot.application_id,
            "scope": "bot",
        }
        return BotReport(
            id=str(bot.id),
            name=bot.name,
            # The bot also posts the invitation to the new community.
            invite_url=str(invite % {"permissions": NEEDED | P.SEND_MESSAGES}),
            administrator_invite_url=str(invite % {"permissions": P.ADMINISTRATOR}),
            missing_intents=bot.missing_intents,
            communities=[_community(each) for each in guilds],
        )

    async def send_direct(
        self, token: str, user_id: int, text: str, address: str | None = None
    ) -> None:
        """See the port."""
        async with self._api(token, address) as api:
            try:
                channel = await api.post("/users/@me/channels", body={"recipient_id": str(user_id)})
                await _say(api, id_of(channel), text)
            except Denied:
                raise SourceFailed("direct_refused") from None

    async def post(self, token: str, channel_id: int, text: str, address: str | None = None) -> int:
        """See the port."""
        async with self._api(token, address) as api:
            try:
                return await _say(api, channel_id, text)
            except Denied:
                raise SourceFailed("post_refused") from None

    def login_url(self, client_id: str, redirect_uri: str, state: str) -> str:
        """See the port."""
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
        """See the port. A code works once, so nothing is tried again. The access is not kept."""
        api = URL(f"{self._site.url}/api/v10")
        form = {
            "grant_type": "authorization_code",
            "client_id": client_id,
            "client_secret": client_secret,
            "redirect_uri": redirect_uri,
            "code": code,
        }
        try:
            async with self._site.session() as http:
                reply, found = await exchange(
                    http, "POST", api / "oauth2/token", HURRIED, data=form
                )
                _require_login(reply.status, found)
                access = clean_token(str(as_object(found).get("access_token")))
                bearer = {"Authorization": f"Bearer {access}"}
                reply, found = await exchange(
                    http, "GET", api / "users/@me", HURRIED, headers=bearer
                )
                _require_login(reply.status, found)
        except Unanswered:
            raise SourceFailed("source_unreachable", api.host or "") from None
        return Reader(self._site.files_url).user(as_object(found))

    def _api(self, token: str, address: str | None) -> Api:
        """Return a client that shares its rate limits with all others of the same token."""
        token = clean_token(token)
        site = self._hearth_at(address) if address else self._site
        key = hashlib.sha256(f"{site.url} {token}".encode()).digest()
        limits = self._limits[key] = self._limits.pop(key, None) or Limits(self._per_second)
        if len(self._limits) > KEPT_LIMITS:
            del self._limits[next(iter(self._limits))]
        return Api(site, token, limits)

    def _hearth_at(self, address: str) -> Site:
        """Return the site at an address that an operator has typed."""
        address = address.strip()
        try:
            url = URL(address if "://" in address else f"https://{address}").origin()
            # The token crosses no public network unencrypted.
            valid = url.scheme == "https" or self._outside.is_allowed(url)
        except ValueError:
            raise SourceFailed("address_refused") from None
        if not valid:
            raise SourceFailed("address_refused", url.host or "")
        return Site(url=str(url), files_url=f"{url}/cdn", outside=self._outside)


def _community(guild: Object) -> BotCommunity:
    bits = amount(guild, "permissions")
    administrator = bool(bits & P.ADMINISTRATOR or guild.get("owner"))
    return BotCommunity(
        id=str(id_of(guild)),
        name=str(guild.get("name"))[:100],
        members=amount(guild, "approximate_member_count") or None,
        administrator=administrator,
        lacks=[] if administrator else names(NEEDED & ~bits),
    )


async def _say(api: Api, channel_id: int, text: str) -> int:
    """Post a message. Its nonce keeps a second try from posting it again."""
    body = {
        "content": text,
        "allowed_mentions": {"parse": ()},
        "nonce": secrets.token_hex(12),
        "enforce_nonce": True,
    }
    return id_of(await api.post("/channels/{}/messages", channel_id, body=body))


def _require_login(status: int, found: object) -> None:
    """Raise the reason why a step of a login has failed, if it has."""
    if status == 429:
        raise SourceFailed("rate_limited")
    if classify("POST", status, code_of(found))[0] is Failure.TEMPORARY:
        raise Unanswered
    if status != 200:
        secret = as_object(found).get("error") == "invalid_client"
        raise SourceFailed("application_refused" if secret else "login_refused")
