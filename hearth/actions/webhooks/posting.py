"""Posts, edits and deletes messages with a token in the path.

Webhooks and interactions share these paths. `Poster.kinds` is where interactions plug in.
"""

from typing import ClassVar, cast

from msgspec import UNSET

from hearth.actions.messages.messages import (
    compose_edit,
    compose_message,
    remove_message,
    send_edit,
    send_message,
    store_message,
)
from hearth.actions.messages.reading import message_of, page
from hearth.actions.threads.posts import NewPost, compose_post, open_post
from hearth.actions.webhooks.pictures import picture_at
from hearth.actions.webhooks.scopes import ByWebhook, TokenInPath
from hearth.core.errors import (
    NO_THREAD_NAME,
    NOT_A_FORUM,
    THREAD_NAME_AND_ID,
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    Refused,
)
from hearth.core.limits import Rate
from hearth.core.models.channels import FORUMS
from hearth.core.models.messages import Message, MessageFields, MessageObject, Via
from hearth.core.models.posts import ThreadOrPostBody
from hearth.core.models.webhooks import (
    EditQuery,
    ExecuteQuery,
    ThreadQuery,
    WebhookEdit,
    WebhookExecute,
)
from hearth.core.operations import OPERATIONS, Principal, operation
from hearth.core.permissions import P
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.scopes import Params
from hearth.world.world import World

PATH = "/webhooks/{webhook_id}/{webhook_token}"

RATE = Rate(5, per=2)
"""Discord's limit for one token."""

LASTING_RATE = Rate(60, per=60)
"""Maximum new messages of a webhook by all of its paths. A member can write as many."""


class Poster(TokenInPath):
    """For callers with the token of a webhook or of an interaction.

    The gate gets the scope that fits the token: one of `kinds`, or else `WebhookPoster`. Each is a
    subclass with its own `place`, `counted_as` and `admit`, and with the four methods below. In
    these, a `message_id` of None stands for @original.
    """

    holds_guild = True

    kinds: ClassVar[list[type["Poster"]]] = []
    """The scopes of tokens that belong to no webhook."""

    def __new__(cls, world: World, home: Home, who: Principal, params: Params) -> "Poster":
        return object.__new__(_kind(params) if cls is Poster else cls)

    @classmethod
    def recognises(cls, token: str) -> bool:
        """Return whether a token has the form of this kind."""
        raise NotImplementedError

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return await _kind(params).place(world, who, params)

    @classmethod
    def counted_as(cls, home: Home, who: Principal, params: Params) -> Principal:
        return _kind(params).counted_as(home, who, params)

    @classmethod
    def channel_named(cls, params: Params) -> int:
        kind = _kind(params)
        return 0 if kind is WebhookPoster else kind.channel_named(params)

    async def post(self, body: WebhookExecute, query: ExecuteQuery) -> MessageObject | None:
        """Post a message; return it, or None for a reply without content."""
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


def _kind(params: Params) -> type[Poster]:
    token = str(params["webhook_token"])
    for kind in Poster.kinds:
        if kind.recognises(token):
            return kind
    return WebhookPoster


class WebhookPoster(ByWebhook, Poster):
    """For callers with the token of the webhook."""

    async def post(self, body: WebhookExecute, query: ExecuteQuery) -> MessageObject | None:
        await self.enter_thread(query)
        if body.thread_name and self.channel.type not in FORUMS:
            parent = self.snapshot.channels[self.webhook.channel_id]
            raise Refused(THREAD_NAME_AND_ID if parent.type in FORUMS else NOT_A_FORUM)
        self._drop_components(body, asked=query.with_components)
        return await post_message(self, body, wait=bool(query.wait))

    async def get(self, message_id: int | None, query: ThreadQuery) -> MessageObject:
        await self.enter_thread(query)
        return (await page(self, [self._own(message_id)]))[0]

    async def edit(
        self, message_id: int | None, body: WebhookEdit, query: EditQuery
    ) -> MessageObject:
        self._drop_components(body, asked=query.with_components)
        await self.enter_thread(query)
        change = await compose_edit(self, body.as_edit(), lambda: self._own(message_id))
        self.world.webhooks.note_use(self.webhook.id, self.world.wall_ms())
        return await send_edit(self, *change)

    async def delete(self, message_id: int | None, query: ThreadQuery) -> None:
        await self.enter_thread(query)
        message = self._own(message_id)
        self.world.webhooks.note_use(self.webhook.id, self.world.wall_ms())
        await remove_message(self, message)

    def _own(self, message_id: int | None) -> Message:
        """Return a message of this webhook. Its token reveals nothing about other messages."""
        message = None if message_id is None else message_of(self, message_id)
        if message is None or message.author_id != self.webhook.id:
            raise Refused(UNKNOWN_MESSAGE)
        return message

    def _drop_components(self, body: MessageFields, *, asked: bool | None) -> None:
        """Ignore components without `with_components`, unless an application owns the webhook."""
        if not asked and self.webhook.application_id is None:
            body.components = UNSET


async def post_message(
    here: ByWebhook, body: WebhookExecute, *, wait: bool = False
) -> MessageObject | None:
    """Post a message with the name and picture that it asks for. Return it only with `wait`."""
    here.limit("webhook messages", LASTING_RATE)
    avatar = None
    if body.avatar_url:
        avatar = await picture_at(here, body.avatar_url)
        here.admit()  # The token may have been replaced during the download.
    webhook, world = here.webhook, here.world
    name = body.username or webhook.name
    via = Via(webhook.id, webhook.application_id, name, avatar or webhook.avatar)
    if here.channel.type in FORUMS:
        first = await _create_post(here, body, via)
        return first if wait else None
    message, _ = await compose_message(here, body.as_message(), via)
    world.webhooks.note_use(webhook.id, world.wall_ms())
    return await (send_message if wait else store_message)(here, message)


async def _create_post(here: ByWebhook, body: WebhookExecute, via: Via) -> MessageObject:
    """Create a post in the webhook's forum; return its first message."""
    if not body.thread_name:
        raise Refused(NO_THREAD_NAME)
    asked = ThreadOrPostBody(
        name=body.thread_name, message=body.as_message(), applied_tags=body.applied_tags
    )
    post = await compose_post(here, asked, via)
    reply = await call(here.world, OPERATIONS["open_webhook_post"], here.who, here.params, post)
    here.world.webhooks.note_use(here.webhook.id, here.world.wall_ms())
    return cast("MessageObject", reply.value)


@operation(name="open_webhook_post", commits=True)
async def open_webhook_post(here: ByWebhook, body: NewPost) -> MessageObject:
    """Store the post of a webhook. Other messages of webhooks need no lock."""
    if here.channel.id != body.thread.parent_id:  # The webhook was moved meanwhile.
        raise Refused(UNKNOWN_CHANNEL)
    return (await open_post(here, body)).message


@operation("POST", PATH, rate=RATE, files=P.ATTACH_FILES)
async def execute_webhook(
    here: Poster, body: WebhookExecute, query: ExecuteQuery
) -> MessageObject | None:
    """Post a message. With `wait`, the reply has the message."""
    return await here.post(body, query)


@operation("GET", f"{PATH}/messages/{{message_id}}")
async def get_webhook_message(here: Poster, message_id: int, query: ThreadQuery) -> MessageObject:
    """A message that was posted with this token."""
    return await here.get(message_id, query)


@operation("PATCH", f"{PATH}/messages/{{message_id}}", rate=RATE, files=P.ATTACH_FILES)
async def update_webhook_message(
    here: Poster, message_id: int, body: WebhookEdit, query: EditQuery
) -> MessageObject:
    """Edit a message that was posted with this token. `attachments` lists the files that stay."""
    return await here.edit(message_id, body, query)


@operation("DELETE", f"{PATH}/messages/{{message_id}}", rate=RATE)
async def delete_webhook_message(here: Poster, message_id: int, query: ThreadQuery) -> None:
    """Delete a message that was posted with this token."""
    await here.delete(message_id, query)


@operation("GET", f"{PATH}/messages/@original")
async def get_original_webhook_message(here: Poster, query: ThreadQuery) -> MessageObject:
    """The first answer to an interaction."""
    return await here.get(None, query)


@operation("PATCH", f"{PATH}/messages/@original", rate=RATE, files=P.ATTACH_FILES)
async def update_original_webhook_message(
    here: Poster, body: WebhookEdit, query: EditQuery
) -> MessageObject:
    """Edit the first answer to an interaction."""
    return await here.edit(None, body, query)


@operation("DELETE", f"{PATH}/messages/@original", rate=RATE)
async def delete_original_webhook_message(here: Poster, query: ThreadQuery) -> None:
    """Delete the first answer to an interaction."""
    await here.delete(None, query)
