"""A bot's initial response to an interaction (Discord reference, "Receiving and responding")."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.bots.interactions.ephemeral import find_message
from hearth.actions.bots.interactions.responses import (
    InteractionTokenScope,
    compose_loading,
    compose_response,
    edit_response,
    get_response_message,
    send_response,
)
from hearth.actions.bots.interactions.timeouts import remove_pending
from hearth.actions.messages.render import render_messages
from hearth.core.bots.components.serialization import serialize_modal
from hearth.core.bots.interactions.events import (
    AutocompleteResponse,
    InteractionModalCreate,
    InteractionSuccess,
)
from hearth.core.bots.interactions.forms import (
    AutocompleteCallback,
    Callback,
    CallbackQuery,
    DeferredMessageCallback,
    DeferredUpdateCallback,
    MessageCallback,
    ModalCallback,
    UpdateCallback,
    get_type_tag,
)
from hearth.core.bots.interactions.message_metadata import InteractionRecord, InteractionType
from hearth.core.bots.interactions.models import (
    CallbackInteractionObject,
    CallbackObject,
    CallbackType,
    Interaction,
    ResourceObject,
)
from hearth.core.errors import ALREADY_ACKNOWLEDGED, UNKNOWN_INTERACTION, ApiError, invalid_form
from hearth.core.events.base import Event
from hearth.core.messages.models import MessageFlag, MessageObject
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.serialization import encode
from hearth.core.users.models import user_json
from hearth.core.webhooks.models import WebhookEdit, WebhookExecute
from hearth.runtime.state.interactions import PendingInteraction

_NEW_MESSAGE_TYPES = CallbackType.MESSAGE, CallbackType.DEFERRED_MESSAGE
_UPDATE_TYPES = CallbackType.DEFERRED_UPDATE, CallbackType.UPDATE


class CallbackScope(InteractionTokenScope):
    """Admits the token of an interaction that has not been acknowledged yet."""

    token_param, id_param, invalid_token_error = (
        "interaction_token",
        "interaction_id",
        UNKNOWN_INTERACTION,
    )


@operation(
    "POST",
    "/interactions/{interaction_id}/{interaction_token}/callback",
    files=P.ATTACH_FILES,
    quiet=True,
)
async def create_interaction_response(
    scope: CallbackScope, body: Callback, query: CallbackQuery
) -> CallbackObject | None:
    """Respond to an interaction, once and within 3 seconds. A rejected response can be retried."""
    runtime, pending = scope.runtime, await _get_pending(scope)
    info = pending.interaction.info
    _validate_callback_type(info, get_type_tag(body))
    pending.responding = True
    try:
        interaction, message = await _apply_callback(scope, pending.interaction, body)
    except ApiError as exc:
        if "errors" in exc.extra:
            exc.extra = {**exc.extra, "errors": {"data": exc.extra["errors"]}}
        raise
    finally:
        pending.responding = False
    answered = runtime.interactions.acknowledged
    if isinstance(body, AutocompleteCallback):
        answered.cache(interaction)
    else:
        answered.save(interaction)
    if info.trigger is not None and (opener := answered.get(info.trigger.id)):
        answered.save(replace(opener, modal=None))
    remove_pending(runtime, pending)
    success = InteractionSuccess(interaction.user_id, interaction.id, pending.nonce)
    scope.publish([*_build_user_events(scope, pending, body), success])
    if isinstance(body, DeferredMessageCallback):
        # The user sees "thinking" until the bot uses its token, so a crash must not lose that.
        await runtime.interactions.flush()
    if not query.with_response:
        return None
    return _build_response(scope, info, get_type_tag(body), message)


@operation(name="note_refused_answer")
async def record_rejected_callback(scope: CallbackScope) -> None:
    """Record that a callback was rejected, possibly by another process."""
    (await _get_pending(scope)).rejected = True


async def _get_pending(scope: CallbackScope) -> PendingInteraction:
    """Return the interaction if it can still be acknowledged."""
    interactions, id = scope.runtime.interactions, scope.claims.interaction_id
    pending = interactions.pending.get(id)
    if pending is None:
        answered = await interactions.acknowledged.find(id)
        raise ApiError(UNKNOWN_INTERACTION if answered is None else ALREADY_ACKNOWLEDGED)
    scope.verify_token(pending.interaction)
    if pending.responding:
        raise ApiError(ALREADY_ACKNOWLEDGED)
    if pending.deadline < scope.runtime.clock.now():
        raise ApiError(UNKNOWN_INTERACTION)
    return pending


def _validate_callback_type(info: InteractionRecord, callback_type: int) -> None:
    allowed: list[int] = [CallbackType.CHOICES]
    if info.type != InteractionType.AUTOCOMPLETE:
        allowed = [*_NEW_MESSAGE_TYPES, *(_UPDATE_TYPES if info.source_id else ())]
        if info.type != InteractionType.MODAL:
            allowed.append(CallbackType.MODAL)
    if callback_type not in allowed:
        text = f"Value must be one of {{{', '.join(map(str, allowed))}}}."
        raise invalid_form((("type",), "BASE_TYPE_CHOICES", text))


async def _apply_callback(
    scope: CallbackScope, interaction: Interaction, body: Callback
) -> tuple[Interaction, MessageObject | None]:
    """Apply a callback. Return the acknowledged interaction and its @original message."""
    updating = replace(interaction, message_id=interaction.info.source_id)
    match body:
        case MessageCallback():
            message = await compose_response(scope, body.data or WebhookExecute())
            result = await send_response(scope, interaction, message)
            return replace(interaction, message_id=int(result.id)), result
        case DeferredMessageCallback():
            message = compose_loading(scope, (body.data and body.data.flags) or 0)
            result = await send_response(scope, interaction, message)
            return replace(interaction, message_id=int(result.id), loading=True), result
        case UpdateCallback():
            message = await get_response_message(scope, updating, None)
            return updating, await edit_response(
                scope, updating, message, body.data or WebhookEdit()
            )
        case DeferredUpdateCallback():
            # The bot may have deleted the message before responding.
            message = await find_message(scope, updating.message_id or 0, interaction.user_id)
            return updating, message and (await render_messages(scope, [message]))[0]
        case ModalCallback():
            await scope.runtime.load_users([scope.caller.user_id])
            return replace(updating, modal=encode(serialize_modal(body.data))), None
        case AutocompleteCallback():
            return interaction, None


def _build_user_events(
    scope: CallbackScope, pending: PendingInteraction, body: Callback
) -> list[Event]:
    """Return the autocomplete or modal event for a callback. Messages publish their own events."""
    interaction = pending.interaction
    if isinstance(body, AutocompleteCallback):
        choices = {"nonce": pending.nonce, "choices": body.data.choices or ()}
        return [AutocompleteResponse(interaction.user_id, encode(choices))]
    if not isinstance(body, ModalCallback):
        return []
    bot = scope.runtime.user(interaction.application_id)
    application = scope.runtime.applications.get(interaction.application_id)
    name = bot.username if application is None else application.name
    modal = serialize_modal(body.data) | {
        "id": str(interaction.id),
        "nonce": pending.nonce,
        "channel_id": str(interaction.channel_id),
        "application": {"id": str(bot.id), "name": name, "bot": user_json(bot)},
    }
    return [InteractionModalCreate(interaction.user_id, encode(modal))]


def _build_response(
    scope: CallbackScope, info: InteractionRecord, callback: int, message: MessageObject | None
) -> CallbackObject:
    result = CallbackInteractionObject(
        id=str(info.id),
        type=info.type,
        channel_id=str(scope.channel.id),
        guild_id=UNSET if info.guild_id is None else str(info.guild_id),
    )
    if message is None:
        return CallbackObject(interaction=result)
    result.response_message_id = message.id
    result.response_message_loading = bool(message.flags & MessageFlag.LOADING)
    result.response_message_ephemeral = bool(message.flags & MessageFlag.EPHEMERAL)
    kind = CallbackType.MESSAGE if callback in _NEW_MESSAGE_TYPES else CallbackType.UPDATE
    return CallbackObject(interaction=result, resource=ResourceObject(type=kind, message=message))
