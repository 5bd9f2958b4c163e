"""Executes webhooks, including Slack- and GitHub-compatible ones, and manages their messages.

Interaction follow-ups share these routes, and plug in through `ExecuteScope.token_scopes`.
"""

from functools import partial
from typing import ClassVar

from msgspec import UNSET

from hearth.actions.messages.create import compose_message, send_message, store_message
from hearth.actions.messages.delete import remove_message
from hearth.actions.messages.edit import compose_edit, send_edit
from hearth.actions.messages.render import load_message, render_messages, require_message
from hearth.actions.threads.forum_posts import NewPost, compose_post, publish_post
from hearth.actions.webhooks.avatars import resolve_avatar_url
from hearth.actions.webhooks.scopes import PathTokenScope, WebhookTokenScope
from hearth.core.errors import (
    NO_THREAD_NAME,
    NOT_A_FORUM,
    THREAD_NAME_AND_ID,
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.messages.models import Message, MessageFields, MessageObject, WebhookOrigin
from hearth.core.operations import Principal, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.threads.forum_posts import ThreadOrPostBody
from hearth.core.webhooks.github import GithubDelivery, from_github
from hearth.core.webhooks.models import (
    EditQuery,
    ExecuteQuery,
    ThreadQuery,
    WaitQuery,
    WebhookEdit,
    WebhookExecute,
)
from hearth.core.webhooks.post_titles import derive_title
from hearth.core.webhooks.slack import SlackMessage, from_slack
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Params
from hearth.util.fair_queue import compute_threads

PATH = "/webhooks/{webhook_id}/{webhook_token}"

RATE = Rate(5, per=2)
"""Discord's limit for one token."""

SUSTAINED_RATE = Rate(60, per=60)
"""Limit on new messages per webhook across all routes. It matches the limit for members."""

MAX_GITHUB_BODY_BYTES = 5 << 20
"""Maximum size of a delivery from GitHub. A push lists the files of up to 2,048 commits."""


class ExecuteScope(PathTokenScope):
    """Admits webhook tokens and interaction tokens.

    Instantiating it returns the subclass that matches the token: one of `token_scopes`, or else
    `WebhookExecuteScope`. Each implements `locate`, `rate_limit_principal`, `authorize` and the
    four message methods below, where a `message_id` of None means @original.
    """

    has_snapshot = True

    token_scopes: ClassVar[list[type["ExecuteScope"]]] = []
    """The scopes for non-webhook tokens."""

    def __new__(
        cls, runtime: Runtime, aggregate: Aggregate, caller: Principal, params: Params
    ) -> "ExecuteScope":
        return object.__new__(_scope_for_token(params) if cls is ExecuteScope else cls)

    @classmethod
    def matches_token(cls, token: str) -> bool:
        """Return whether this scope handles tokens of this format."""
        raise NotImplementedError

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return await _scope_for_token(params).locate(runtime, caller, params)

    @classmethod
    def rate_limit_principal(
        cls, runtime: Runtime, aggregate: Aggregate, caller: Principal, params: Params
    ) -> Principal:
        return _scope_for_token(params).rate_limit_principal(runtime, aggregate, caller, params)

    @classmethod
    def target_channel_id(cls, params: Params) -> int:
        scope_type = _scope_for_token(params)
        return 0 if scope_type is WebhookExecuteScope else scope_type.target_channel_id(params)

    async def post(self, body: WebhookExecute, query: ExecuteQuery) -> MessageObject | None:
        """Post a message. Return it, or None for an empty response."""
        raise NotImplementedError

    async def get(self, message_id: int | None, query: ThreadQuery) -> MessageObject:
        """Return a message that this token posted."""
        raise NotImplementedError

    async def edit(
        self, message_id: int | None, body: WebhookEdit, query: EditQuery
    ) -> MessageObject:
        """Edit a message that this token posted."""
        raise NotImplementedError

    async def delete(self, message_id: int | None, query: ThreadQuery) -> None:
        """Delete a message that this token posted."""
        raise NotImplementedError


def _scope_for_token(params: Params) -> type[ExecuteScope]:
    token = str(params["webhook_token"])
    for scope_type in ExecuteScope.token_scopes:
        if scope_type.matches_token(token):
            return scope_type
    return WebhookExecuteScope


class WebhookExecuteScope(WebhookTokenScope, ExecuteScope):
    """Admits webhook tokens."""

    async def post(self, body: WebhookExecute, query: ExecuteQuery) -> MessageObject | None:
        await self.enter_thread(query)
        if body.thread_name and self.channel.type not in FORUM_TYPES:
            parent = self.snapshot.channels[self.webhook.channel_id]
            raise ApiError(THREAD_NAME_AND_ID if parent.type in FORUM_TYPES else NOT_A_FORUM)
        is_untitled = self.channel.type in FORUM_TYPES and not body.thread_name
        if is_untitled and self.webhook.application_id is not None:
            raise ApiError(NO_THREAD_NAME)  # As on Discord. Bots detect a forum this way.
        self._drop_components(body, requested=query.with_components)
        return await post_webhook_message(self, body, wait=bool(query.wait))

    async def get(self, message_id: int | None, query: ThreadQuery) -> MessageObject:
        await self._load_message(message_id, query)
        return (await render_messages(self, [self._get_own_message(message_id)]))[0]

    async def edit(
        self, message_id: int | None, body: WebhookEdit, query: EditQuery
    ) -> MessageObject:
        self._drop_components(body, requested=query.with_components)
        await self._load_message(message_id, query)
        change = await compose_edit(self, body.as_edit(), lambda: self._get_own_message(message_id))
        self.runtime.webhooks.record_use(self.webhook.id, self.runtime.wall_ms())
        return await send_edit(self, *change)

    async def delete(self, message_id: int | None, query: ThreadQuery) -> None:
        await self._load_message(message_id, query)
        message = self._get_own_message(message_id)
        self.runtime.webhooks.record_use(self.webhook.id, self.runtime.wall_ms())
        await remove_message(self, message)

    async def _load_message(self, message_id: int | None, query: ThreadQuery) -> None:
        await self.enter_thread(query)
        if message_id is not None:
            await load_message(self, message_id)

    def _get_own_message(self, message_id: int | None) -> Message:
        """Return a message of this webhook. Its token reveals nothing about other messages."""
        message = None if message_id is None else require_message(self, message_id)
        if message is None or message.author_id != self.webhook.id:
            raise ApiError(UNKNOWN_MESSAGE)
        return message

    def _drop_components(self, body: MessageFields, *, requested: bool | None) -> None:
        """Ignore components without `with_components`, unless an application owns the webhook."""
        if not requested and self.webhook.application_id is None:
            body.components = UNSET


async def post_webhook_message(
    scope: WebhookTokenScope, body: WebhookExecute, *, wait: bool = False
) -> MessageObject | None:
    """Post a message with the requested name and avatar. Return it only with `wait`."""
    scope.rate_limit("webhook messages", SUSTAINED_RATE)
    avatar = None
    if body.avatar_url:
        avatar = await resolve_avatar_url(scope, body.avatar_url)
        scope.authorize()  # The token may have been replaced during the download.
    webhook, runtime = scope.webhook, scope.runtime
    name = body.username or webhook.name
    avatar = avatar or webhook.avatar
    sponsor_id = webhook.independent_reader(scope.token_reader_id) or webhook.user_id or 0
    via = WebhookOrigin(webhook.id, webhook.application_id, name, avatar, sponsor_id)
    if scope.channel.type in FORUM_TYPES:
        first = await _create_post(scope, body, via)
        return first if wait else None
    message, _ = await compose_message(scope, body.as_message(), via)
    runtime.webhooks.record_use(webhook.id, runtime.wall_ms())
    return await (send_message if wait else store_message)(scope, message)


async def _create_post(
    scope: WebhookTokenScope, body: WebhookExecute, via: WebhookOrigin
) -> MessageObject:
    """Create a post in the webhook's forum; return its first message.

    A sender that gives no title knows nothing of forums, so it can't give a required tag either.
    """
    title = body.thread_name or derive_title(body) or scope.webhook.name
    form = ThreadOrPostBody(name=title, message=body.as_message(), applied_tags=body.applied_tags)
    post = await compose_post(scope, form, via, may_lack_tag=not body.thread_name)
    response = await dispatch(scope.runtime, open_webhook_post, scope.caller, scope.params, post)
    scope.runtime.webhooks.record_use(scope.webhook.id, scope.runtime.wall_ms())
    return response


@operation(lock="call")
async def open_webhook_post(scope: WebhookTokenScope, body: NewPost) -> MessageObject:
    """Store a webhook's forum post. Other webhook messages do not need the lock."""
    if scope.channel.id != body.thread.parent_id:  # The webhook was moved in the meantime.
        raise ApiError(UNKNOWN_CHANNEL)
    return (await publish_post(scope, body)).message


@operation("POST", PATH, rate=RATE, files=P.ATTACH_FILES)
async def execute_webhook(
    scope: ExecuteScope, body: WebhookExecute, query: ExecuteQuery
) -> MessageObject | None:
    """Post a message. With `wait`, the response contains the message."""
    return await scope.post(body, query)


@operation("GET", f"{PATH}/messages/{{message_id}}")
async def get_webhook_message(
    scope: ExecuteScope, message_id: int, query: ThreadQuery
) -> MessageObject:
    """Get a message that was posted with this token."""
    return await scope.get(message_id, query)


@operation("PATCH", f"{PATH}/messages/{{message_id}}", rate=RATE, files=P.ATTACH_FILES)
async def update_webhook_message(
    scope: ExecuteScope, message_id: int, body: WebhookEdit, query: EditQuery
) -> MessageObject:
    """Edit a message that was posted with this token. `attachments` lists the files to keep."""
    return await scope.edit(message_id, body, query)


@operation("DELETE", f"{PATH}/messages/{{message_id}}", rate=RATE)
async def delete_webhook_message(scope: ExecuteScope, message_id: int, query: ThreadQuery) -> None:
    """Delete a message that was posted with this token."""
    await scope.delete(message_id, query)


@operation("GET", f"{PATH}/messages/@original")
async def get_original_webhook_message(scope: ExecuteScope, query: ThreadQuery) -> MessageObject:
    """Get the initial response to an interaction."""
    return await scope.get(None, query)


@operation("PATCH", f"{PATH}/messages/@original", rate=RATE, files=P.ATTACH_FILES)
async def update_original_webhook_message(
    scope: ExecuteScope, body: WebhookEdit, query: EditQuery
) -> MessageObject:
    """Edit the initial response to an interaction."""
    return await scope.edit(None, body, query)


@operation("DELETE", f"{PATH}/messages/@original", rate=RATE)
async def delete_original_webhook_message(scope: ExecuteScope, query: ThreadQuery) -> None:
    """Delete the initial response to an interaction."""
    await scope.delete(None, query)


@operation("POST", f"{PATH}/slack", rate=RATE)
async def execute_slack_compatible_webhook(
    scope: WebhookTokenScope, body: SlackMessage, query: WaitQuery
) -> str:
    """Post a message in Slack's incoming webhook format. Responds with the text "ok"."""
    await scope.enter_thread(query)
    await post_webhook_message(scope, from_slack(body))
    return "ok"


# GitHub sends bursts of events that we ignore, and never retries a rejected delivery.
@operation("POST", f"{PATH}/github", rate=Rate(100, per=10), body_bytes=MAX_GITHUB_BODY_BYTES)
async def execute_github_compatible_webhook(
    scope: WebhookTokenScope, body: GithubDelivery, query: WaitQuery
) -> None:
    """Post a GitHub webhook event. The X-GitHub-Event header gives the event type."""
    await scope.enter_thread(query)
    event = str(scope.params.get("event", ""))
    if not event:
        raise invalid_form((("X-GitHub-Event",), "BASE_TYPE_REQUIRED", "This header is required"))
    message = await compute_threads.run(partial(from_github, event, body))
    if message is not None:
        scope.authorize()  # The token may have been replaced meanwhile.
        await post_webhook_message(scope, message)
