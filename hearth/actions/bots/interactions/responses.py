"""Creates, edits and deletes interaction responses and follow-up messages."""

import hmac
from functools import partial
from typing import ClassVar

from msgspec.structs import replace

from hearth.actions.bots.interactions.ephemeral import (
    find_message,
    get_cached_ephemeral,
    remove_ephemeral,
    send_ephemeral,
)
from hearth.actions.bots.interactions.payloads import (
    app_permissions,
    is_blocked_by_cap,
    is_installed,
)
from hearth.actions.messages.archive import writes_in_public
from hearth.actions.messages.bridge import bridge_mark
from hearth.actions.messages.create import compose_message, send_message
from hearth.actions.messages.delete import remove_message
from hearth.actions.messages.edit import compose_edit, send_edit
from hearth.actions.messages.polls.create import reject_ephemeral_poll
from hearth.actions.messages.render import (
    preload_messages,
    render_messages,
    require_message,
    try_decode_message,
)
from hearth.actions.messages.slow_mode import start_slow_mode
from hearth.actions.webhooks.execute import ExecuteScope
from hearth.actions.webhooks.scopes import WEBHOOK_PERMISSIONS, PathTokenScope
from hearth.core.bots.interactions.message_metadata import (
    SLASH_COMMAND,
    InteractionRecord,
    InteractionType,
)
from hearth.core.bots.interactions.models import TOKEN_TTL_MS, Interaction
from hearth.core.bots.interactions.tokens import (
    TOKEN_PREFIX,
    InteractionClaims,
    has_valid_signature,
    hash_interaction_token,
    parse_claims,
)
from hearth.core.errors import (
    INVALID_WEBHOOK_TOKEN,
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    UNKNOWN_WEBHOOK,
    ApiError,
    ErrorSpec,
)
from hearth.core.ids import created_ms
from hearth.core.messages.models import (
    Message,
    MessageFlag,
    MessageObject,
    MessageReference,
    MessageType,
    WebhookOrigin,
)
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.core.webhooks.models import (
    EditQuery,
    ExecuteQuery,
    ThreadQuery,
    WebhookEdit,
    WebhookExecute,
)
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, Params


class InteractionTokenScope(ChannelScope, PathTokenScope):
    """Authenticates by interaction token.

    The caller acts as the bot, in the interaction's channel.

    The bot can respond even in channels that it cannot view or post in. Only mentions and voice
    messages require its own permissions.
    """

    token_param: ClassVar[str]
    """The path parameter that holds the token."""
    id_param: ClassVar[str]
    """The path parameter whose ID must match the token's claims."""
    invalid_token_error: ClassVar[ErrorSpec]
    """The error for an invalid or expired token."""

    claims: InteractionClaims

    @classmethod
    def uploader_id(cls, caller: Principal, params: Params) -> int:
        return parse_claims(str(params[cls.token_param])).application_id

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        token = str(params[cls.token_param])
        if not has_valid_signature(runtime.settings.key, token):
            raise ApiError(cls.invalid_token_error)
        claims = parse_claims(token)
        expected_id = (
            claims.application_id if cls.id_param == "webhook_id" else claims.interaction_id
        )
        expired = created_ms(claims.interaction_id) + TOKEN_TTL_MS < runtime.wall_ms()
        if expired or params[cls.id_param] != expected_id:
            raise ApiError(cls.invalid_token_error)
        return await ChannelScope.locate(runtime, caller, {"channel_id": claims.channel_id})

    @classmethod
    def rate_limit_principal(
        cls, runtime: Runtime, aggregate: Aggregate, caller: Principal, params: Params
    ) -> Principal:
        claims = parse_claims(str(params[cls.token_param]))
        return Principal(kind="webhook", user_id=claims.interaction_id)

    @classmethod
    def target_channel_id(cls, params: Params) -> int:
        return parse_claims(str(params[cls.token_param])).channel_id

    def authorize(self) -> None:
        self.claims = claims = parse_claims(str(self.params[self.token_param]))
        snapshot = self.aggregate.snapshot
        channel = None if snapshot is None else snapshot.channel(claims.channel_id)
        if snapshot is None or channel is None:
            raise ApiError(UNKNOWN_CHANNEL)
        if not is_installed(snapshot, claims.application_id):
            raise ApiError(self.invalid_token_error)
        self.caller = Principal(kind="bot", user_id=claims.application_id)
        self.snapshot, self.member = snapshot, None
        self.channel = channel
        if is_blocked_by_cap(self, claims.application_id):
            raise ApiError(self.invalid_token_error)
        bot_permissions = app_permissions(self, claims.application_id)
        self._permissions = WEBHOOK_PERMISSIONS | bot_permissions & (
            P.MENTION_EVERYONE | P.SEND_VOICE_MESSAGES
        )
        if channel.locked:  # Only moderators can start an interaction there.
            self._permissions |= P.MANAGE_THREADS

    def verify_token(self, interaction: Interaction) -> None:
        """Raise unless the token was issued for this interaction."""
        token_hash = hash_interaction_token(str(self.params[self.token_param]))
        if not hmac.compare_digest(token_hash, interaction.token_hash):
            raise ApiError(self.invalid_token_error)


def application_id_from_token(runtime: Runtime, token: str) -> int | None:
    """Return the application that an interaction token was issued to, even if it has expired."""
    return (
        parse_claims(token).application_id
        if has_valid_signature(runtime.settings.key, token)
        else None
    )


def is_ephemeral(message: Message) -> bool:
    """Return whether only one user sees a message."""
    return bool(message.flags & MessageFlag.EPHEMERAL)


async def compose_response(scope: InteractionTokenScope, body: WebhookExecute) -> Message:
    """Build a message from a request body, for `send_response`."""
    if body.poll is not None:
        reject_ephemeral_poll(body.flags or 0)
    message, _ = await compose_message(scope, body.as_message(), _build_via(scope))
    return replace(message, flags=message.flags | (body.flags or 0) & MessageFlag.EPHEMERAL)


def compose_loading(scope: InteractionTokenScope, flags: int) -> Message:
    """Build the "thinking" placeholder message, for `send_response`."""
    return Message(
        id=scope.runtime.make_id(),
        channel_id=scope.channel.id,
        author_id=scope.caller.user_id,
        type=MessageType.DEFAULT,
        content="",
        flags=MessageFlag.LOADING | flags & MessageFlag.EPHEMERAL,
        via=_build_via(scope),
        public=writes_in_public(scope) or None,
        bridge=bridge_mark(scope),
    )


def _build_via(scope: InteractionTokenScope) -> WebhookOrigin:
    return WebhookOrigin(scope.claims.application_id, scope.claims.application_id)


async def send_response(
    scope: InteractionTokenScope, interaction: Interaction, message: Message
) -> MessageObject:
    """Send a response, linked to the command or message that triggered it."""
    info, log = interaction.info, scope.runtime.log
    await scope.runtime.load_users([message.author_id, *info.user_ids])
    original_id, source_id = interaction.message_id, info.source_id
    linked_ids = filter(None, {source_id, original_id, info.original_id})
    await preload_messages(scope, [(scope.channel.id, id) for id in linked_ids])
    # Ephemeral messages are not in the log, so a reference to one would look deleted.
    source = None if source_id is None else try_decode_message(log.get(scope.channel.id, source_id))
    if original_id is not None and original_id != source_id:
        info = replace(info, original_id=original_id)
    if info.original_id is not None and log.get(scope.channel.id, info.original_id):
        source = None  # The initial response already shows what triggered it.
    elif source is not None:
        reference = MessageReference(scope.channel.id, source.id, info.guild_id)
        message = replace(message, type=MessageType.REPLY, reference=reference)
    else:
        message = replace(message, type=_message_type_for(info))
    message = replace(message, id=scope.runtime.make_id(), interaction=info)
    if is_ephemeral(message):
        return await send_ephemeral(scope, interaction, message)
    if original_id is None and message.type == MessageType.CHAT_INPUT_COMMAND:
        start_slow_mode(scope, interaction.user_id)
    return await send_message(scope, message, source)


def _message_type_for(info: InteractionRecord) -> MessageType:
    if info.root.type != InteractionType.COMMAND:
        return MessageType.DEFAULT
    slash = info.root.command_type == SLASH_COMMAND
    return MessageType.CHAT_INPUT_COMMAND if slash else MessageType.CONTEXT_MENU_COMMAND


async def get_response_message(
    scope: InteractionTokenScope, interaction: Interaction, message_id: int | None
) -> Message:
    """Return @original, or a follow-up. The token reveals nothing about other messages."""
    target_id = message_id or interaction.message_id
    message = (
        None if target_id is None else await find_message(scope, target_id, interaction.user_id)
    )
    if message is None or not (
        message.id == interaction.message_id
        or (message.interaction is not None and message.interaction.id == interaction.id)
    ):
        raise ApiError(UNKNOWN_MESSAGE)
    return message


async def edit_response(
    scope: InteractionTokenScope, interaction: Interaction, message: Message, body: WebhookEdit
) -> MessageObject:
    """Edit a message that `get_response_message` returned."""
    # A webhook of the application may have posted the message with the component.
    scope.caller = Principal(kind="bot", user_id=message.author_id)
    if not is_ephemeral(message):
        current = partial(require_message, scope, message.id)
        return await send_edit(scope, *await compose_edit(scope, body.as_edit(), current))
    current = partial(get_cached_ephemeral, scope.runtime, message.id)
    before, after = await compose_edit(scope, body.as_edit(), current)
    return await send_ephemeral(scope, interaction, after, before)


class FollowupScope(InteractionTokenScope, ExecuteScope):
    """Admits the token of an acknowledged interaction."""

    token_param, id_param, invalid_token_error = (
        "webhook_token",
        "webhook_id",
        INVALID_WEBHOOK_TOKEN,
    )

    @classmethod
    def matches_token(cls, token: str) -> bool:
        return token.startswith(TOKEN_PREFIX)

    async def post(self, body: WebhookExecute, query: ExecuteQuery) -> MessageObject:
        interaction = await self._wait_for_acknowledgment()
        if interaction.loading and (response := await self._replace_loading(interaction, body)):
            return response
        return await send_response(self, interaction, await compose_response(self, body))

    async def get(self, message_id: int | None, query: ThreadQuery) -> MessageObject:
        message = await get_response_message(
            self, await self._wait_for_acknowledgment(), message_id
        )
        return (await render_messages(self, [message]))[0]

    async def edit(
        self, message_id: int | None, body: WebhookEdit, query: EditQuery
    ) -> MessageObject:
        interaction = await self._wait_for_acknowledgment()
        message = await get_response_message(self, interaction, message_id)
        return await edit_response(self, interaction, message, body)

    async def delete(self, message_id: int | None, query: ThreadQuery) -> None:
        interaction = await self._wait_for_acknowledgment()
        message = await get_response_message(self, interaction, message_id)
        if is_ephemeral(message):
            await remove_ephemeral(self, interaction, message)
        else:
            await remove_message(self, message)

    async def _wait_for_acknowledgment(self) -> Interaction:
        """Return the interaction, waiting for an initial response that is still in flight."""
        interactions, id = self.runtime.interactions, self.claims.interaction_id
        pending = interactions.pending.get(id)
        if pending is not None and (pending.responding or pending.by_http):
            await pending.done.wait()
        interaction = await interactions.acknowledged.find(id)
        if interaction is None or interaction.info.type == InteractionType.AUTOCOMPLETE:
            raise ApiError(UNKNOWN_WEBHOOK)
        self.verify_token(interaction)
        return interaction

    async def _replace_loading(
        self, interaction: Interaction, body: WebhookExecute
    ) -> MessageObject | None:
        """Replace the "thinking" placeholder with a follow-up. Return None if it is gone."""
        answered = self.runtime.interactions.acknowledged
        # Saved before the first await, so that a concurrent follow-up becomes a new message.
        answered.save(replace(interaction, loading=False))
        try:
            message = await find_message(self, interaction.message_id or 0, interaction.user_id)
            if message is None or not message.flags & MessageFlag.LOADING:
                return None
            fields = {name: getattr(body, name) for name in WebhookEdit.__struct_fields__}
            return await edit_response(self, interaction, message, WebhookEdit(**fields))
        except ApiError:
            answered.save(interaction)
            raise


ExecuteScope.token_scopes.append(FollowupScope)
