"""Scopes of webhooks: for their managers, and for callers with a token in the path."""

import hashlib
import hmac
from functools import lru_cache

from hearth.core.errors import (
    INVALID_WEBHOOK_TOKEN,
    MISSING_PERMISSIONS,
    UNKNOWN_CHANNEL,
    UNKNOWN_WEBHOOK,
    Refused,
)
from hearth.core.models.channels import Channel, OverwriteType
from hearth.core.models.guilds import Snapshot
from hearth.core.models.webhooks import ThreadQuery, Webhook
from hearth.core.operations import Principal
from hearth.core.permissions import P, resolve
from hearth.world.home import Home
from hearth.world.scopes import InChannel, Open, Params
from hearth.world.world import World

GRANTED = (
    P.VIEW_CHANNEL
    | P.SEND_MESSAGES
    | P.SEND_TTS_MESSAGES
    | P.EMBED_LINKS
    | P.ATTACH_FILES
    | P.SEND_POLLS
    | P.BYPASS_SLOWMODE
)
"""The permissions that a webhook has in every channel."""


def permissions_of_webhooks(snapshot: Snapshot, channel: Channel) -> int:
    """Return `GRANTED`, with MENTION_EVERYONE if the channel gives it to the role @everyone.

    It does not matter whether this role can see the channel or write in it.
    """
    everyone = snapshot.the_guild.id
    bits = snapshot.roles[everyone].permissions
    for each in channel.overwrites:
        if each.id == everyone and each.type == OverwriteType.ROLE:
            bits = bits & ~each.deny | each.allow
    return GRANTED | bits & P.MENTION_EVERYONE


def is_beyond_cap(here: InChannel, webhook: Webhook) -> bool:
    """Return whether a capped bot created a webhook, and could not create it here any more."""
    snapshot = here.snapshot
    if webhook.user_id not in snapshot.integrations or not snapshot.the_guild.bots_capped:
        return False
    bot, now = snapshot.members.get(webhook.user_id), here.world.wall_ms()
    return not (bot and resolve(snapshot, bot, here.channel, now) & P.MANAGE_WEBHOOKS)


@lru_cache(1)
def token_hash(token: str) -> bytes:
    """Return the hash by which a token is checked. Each call checks its token twice."""
    return hashlib.sha256(token.encode(errors="replace")).digest()


class OfWebhook(InChannel):
    """For those who may see the channel of the webhook `webhook_id`."""

    __slots__ = ("webhook",)

    webhook: Webhook

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        webhook_id = int(params["webhook_id"])
        key = world.webhooks.guilds.get(webhook_id) or await world.webhooks.guild_of(webhook_id)
        if key is None:
            raise Refused(UNKNOWN_WEBHOOK)
        return key

    def admit(self) -> None:
        self.webhook = _named(self.home, self.params)
        self.params = {**self.params, "channel_id": self.webhook.channel_id}
        super().admit()


class TokenInPath(Open):
    """For callers with the token `webhook_token`. The header Authorization does not count."""

    token_in_path = True


class ByWebhook(OfWebhook, TokenInPath):
    """For callers with the token of the webhook. The caller is the webhook itself."""

    _thread_id = 0

    @classmethod
    def counted_as(cls, home: Home, who: Principal, params: Params) -> Principal:
        # The ID of a webhook is in each of its messages. Wrong tokens must not use up its limit.
        try:
            return Principal(kind="webhook", user_id=_proven(home, params).id)
        except Refused:
            return who

    def admit(self) -> None:
        self.webhook = webhook = _proven(self.home, self.params)
        assert self.home.snapshot is not None
        self.who = Principal(kind="webhook", user_id=webhook.id)
        self.snapshot, self.member = self.home.snapshot, None
        self.channel = self.snapshot.channels[webhook.channel_id]
        self._permissions = permissions_of_webhooks(self.snapshot, self.channel)
        if self._thread_id:
            thread = self.snapshot.thread(self._thread_id)
            if thread is None or thread.channel.parent_id != webhook.channel_id:
                raise Refused(UNKNOWN_CHANNEL)
            self.channel = thread.channel
        if is_beyond_cap(self, webhook):
            raise Refused(MISSING_PERMISSIONS)

    async def enter_thread(self, query: ThreadQuery) -> None:
        """Go on in the thread of the webhook's channel that a query names, if it names one."""
        if query.thread_id:
            await self.world.threads.load(self.home, query.thread_id)
            self._thread_id = query.thread_id
            self.admit()


def _named(home: Home, params: Params) -> Webhook:
    """Return the webhook that the path names."""
    snapshot = home.snapshot
    webhook = None if snapshot is None else snapshot.webhooks.get(int(params["webhook_id"]))
    if webhook is None:
        raise Refused(UNKNOWN_WEBHOOK)
    return webhook


def _proven(home: Home, params: Params) -> Webhook:
    """Return the webhook that the path names, if the path has its token."""
    webhook = _named(home, params)
    if not hmac.compare_digest(webhook.token_hash, token_hash(str(params["webhook_token"]))):
        raise Refused(INVALID_WEBHOOK_TOKEN)
    return webhook
