"""Webhook scopes, for managers and for callers with a token in the path."""

from hearth.core.errors import (
    INVALID_WEBHOOK_TOKEN,
    UNKNOWN_CHANNEL,
    UNKNOWN_WEBHOOK,
    ApiError,
)
from hearth.core.guilds.channels import Channel, OverwriteType
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.core.webhooks.models import ThreadQuery, Webhook
from hearth.core.webhooks.tokens import find_token_reader, is_creator_token
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.moderation.paused import has_lost_webhook
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, Params, PublicScope

WEBHOOK_PERMISSIONS = (
    P.VIEW_CHANNEL
    | P.SEND_MESSAGES
    | P.SEND_TTS_MESSAGES
    | P.EMBED_LINKS
    | P.ATTACH_FILES
    | P.SEND_POLLS
    | P.BYPASS_SLOWMODE
)
"""The permissions that a webhook has in every channel."""


def get_webhook_permissions(snapshot: Snapshot, channel: Channel) -> int:
    """Return `WEBHOOK_PERMISSIONS`, plus MENTION_EVERYONE if @everyone has it in the channel.

    Whether @everyone can view or post in the channel does not matter.
    """
    everyone = snapshot.required_guild.id
    bits = snapshot.roles[everyone].permissions
    for overwrite in channel.overwrites:
        if overwrite.id == everyone and overwrite.type == OverwriteType.ROLE:
            bits = bits & ~overwrite.deny | overwrite.allow
    return WEBHOOK_PERMISSIONS | bits & P.MENTION_EVERYONE


class WebhookScope(ChannelScope):
    """Admits members who can view the channel of `webhook_id`."""

    __slots__ = ("webhook",)

    webhook: Webhook

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        webhook_id = int(params["webhook_id"])
        key = runtime.webhooks.guilds.get(webhook_id) or await runtime.webhooks.guild_of(webhook_id)
        if key is None:
            raise ApiError(UNKNOWN_WEBHOOK)
        return key

    def authorize(self) -> None:
        self.webhook = require_webhook(self.aggregate, self.params)
        self.params = {**self.params, "channel_id": self.webhook.channel_id}
        super().authorize()

    def act_as(self, webhook: Webhook, thread_id: int = 0) -> None:
        """Make a webhook the caller, in its channel or in one of that channel's threads."""
        assert self.aggregate.snapshot is not None
        self.webhook = webhook
        self.caller = Principal(kind="webhook", user_id=webhook.id)
        self.snapshot, self.member = self.aggregate.snapshot, None
        self.channel = self.snapshot.channels[webhook.channel_id]
        self._permissions = get_webhook_permissions(self.snapshot, self.channel)
        if thread_id:
            thread = self.snapshot.thread(thread_id)
            if thread is None or thread.channel.parent_id != webhook.channel_id:
                raise ApiError(UNKNOWN_CHANNEL)
            self.channel = thread.channel


class PathTokenScope(PublicScope):
    """Authenticates by a token in the path. The Authorization header is ignored."""

    token_in_path = True


class WebhookTokenScope(WebhookScope, PathTokenScope):
    """Authenticates by webhook token. The caller is the webhook itself."""

    _thread_id = 0

    @classmethod
    def rate_limit_principal(
        cls, runtime: Runtime, aggregate: Aggregate, caller: Principal, params: Params
    ) -> Principal:
        # Webhook IDs are public, so invalid tokens must not consume the webhook's rate limit.
        try:
            webhook, reader_id = _authenticate_webhook(runtime, aggregate, params)
        except ApiError:
            return caller
        assert aggregate.snapshot is not None
        reader_id = webhook.independent_reader(reader_id)
        if has_lost_webhook(aggregate.snapshot, webhook, reader_id, runtime.wall_ms()):
            return caller
        return Principal(kind="webhook", user_id=webhook.id)

    def authorize(self) -> None:
        webhook, reader_id = _authenticate_webhook(self.runtime, self.aggregate, self.params)
        self.token_reader_id = reader_id
        self.act_as(webhook, self._thread_id)

    async def enter_thread(self, query: ThreadQuery) -> None:
        """Switch to the thread given in the query, if any. It must be in the webhook's channel."""
        if query.thread_id:
            await self.runtime.archived_threads.load(self.aggregate, query.thread_id)
            self._thread_id = query.thread_id
            self.authorize()


def require_webhook(aggregate: Aggregate, params: Params) -> Webhook:
    """Return the webhook in the path, or raise 10015."""
    snapshot = aggregate.snapshot
    webhook = None if snapshot is None else snapshot.webhooks.get(int(params["webhook_id"]))
    if webhook is None:
        raise ApiError(UNKNOWN_WEBHOOK)
    return webhook


def _authenticate_webhook(
    runtime: Runtime, aggregate: Aggregate, params: Params
) -> tuple[Webhook, int | None]:
    """Return the webhook in the path, and the reader whose token it is. None is the creator."""
    webhook = require_webhook(aggregate, params)
    token = str(params["webhook_token"])
    if is_creator_token(webhook, token):
        return webhook, None
    reader_id = find_token_reader(runtime.settings.key, webhook, token)
    if reader_id is None:
        raise ApiError(INVALID_WEBHOOK_TOKEN)
    return webhook, reader_id
