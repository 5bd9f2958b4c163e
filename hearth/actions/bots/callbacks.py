"""The first answer of a bot to an interaction (Discord reference, "Receiving and responding")."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.bots.answers import (
    ByInteraction,
    compose_answer,
    compose_loading,
    edit_answer,
    own_message,
    send_answer,
)
from hearth.actions.bots.deadlines import end_waiting
from hearth.actions.bots.ephemeral import find_message
from hearth.actions.messages.reading import page
from hearth.core.components.stored import modal_json
from hearth.core.deferred import refuse_deferred
from hearth.core.errors import (
    ALREADY_ACKNOWLEDGED,
    UNKNOWN_INTERACTION,
    Refused,
    invalid_form,
)
from hearth.core.events.base import Event
from hearth.core.events.interactions import (
    AutocompleteResponse,
    InteractionModalCreate,
    InteractionSuccess,
)
from hearth.core.models.interaction_forms import (
    Callback,
    CallbackQuery,
    ChoicesAnswer,
    DeferredMessageAnswer,
    DeferredUpdateAnswer,
    MessageAnswer,
    ModalAnswer,
    UpdateAnswer,
    type_of,
)
from hearth.core.models.interaction_metadata import InteractionRecord, InteractionType
from hearth.core.models.interactions import (
    AnsweredObject,
    CallbackObject,
    CallbackType,
    Interaction,
    ResourceObject,
)
from hearth.core.models.messages import MessageFlag, MessageObject
from hearth.core.models.users import user_json
from hearth.core.models.webhooks import WebhookEdit, WebhookExecute
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.wire import encode
from hearth.world.interactions import Waiting

_NEW_MESSAGE = CallbackType.MESSAGE, CallbackType.DEFERRED_MESSAGE
_SAME_MESSAGE = CallbackType.DEFERRED_UPDATE, CallbackType.UPDATE


class Answering(ByInteraction):
    """For callers with the token of an interaction that waits for its first answer."""

    token_name, id_name, invalid = "interaction_token", "interaction_id", UNKNOWN_INTERACTION


@operation(
    "POST",
    "/interactions/{interaction_id}/{interaction_token}/callback",
    files=P.ATTACH_FILES,
    quiet=True,
)
async def create_interaction_response(
    here: Answering, body: Callback, query: CallbackQuery
) -> CallbackObject | None:
    """Answer an interaction, once and within 3 seconds. After a refusal, the bot can try again."""
    world, waiting = here.world, await _waiting(here)
    about = waiting.interaction.about
    _check_type(about, type_of(body))
    waiting.answering = True
    try:
        interaction, message = await _answer(here, waiting.interaction, body)
    except Refused as refused:
        if "errors" in refused.more:
            refused.more = {**refused.more, "errors": {"data": refused.more["errors"]}}
        raise
    finally:
        waiting.answering = False
    answered = world.interactions.answered
    if isinstance(body, ChoicesAnswer):
        answered.remember(interaction)
    else:
        answered.save(interaction)
    if about.trigger is not None and (opener := answered.get(about.trigger.id)):
        answered.save(replace(opener, modal=None))
    end_waiting(world, waiting)
    success = InteractionSuccess(interaction.user_id, interaction.id, waiting.nonce)
    here.tell([*_shown_to_user(here, waiting, body), success])
    if isinstance(body, DeferredMessageAnswer):
        # The user sees "thinking" until the bot uses its token, so a crash must not lose that.
        await world.interactions.flush()
    if not query.with_response:
        return None
    return _reply(here, about, type_of(body), message)


@operation(name="note_refused_answer")
async def note_refused_answer(here: Answering) -> None:
    """Remember that a callback was refused, which can happen in another process."""
    (await _waiting(here)).refused = True


async def _waiting(here: Answering) -> Waiting:
    """Return the interaction if it can still get its first answer."""
    interactions, id = here.world.interactions, here.claims.interaction_id
    waiting = interactions.waiting.get(id)
    if waiting is None:
        answered = await interactions.answered.find(id)
        raise Refused(UNKNOWN_INTERACTION if answered is None else ALREADY_ACKNOWLEDGED)
    here.prove(waiting.interaction)
    if waiting.answering:
        raise Refused(ALREADY_ACKNOWLEDGED)
    if waiting.deadline < here.world.clock.now():
        raise Refused(UNKNOWN_INTERACTION)
    return waiting


def _check_type(about: InteractionRecord, asked: int) -> None:
    """Refuse a type of callback that does not fit the interaction."""
    fitting: list[int] = [CallbackType.CHOICES]
    if about.type != InteractionType.AUTOCOMPLETE:
        fitting = [*_NEW_MESSAGE, *(_SAME_MESSAGE if about.source_id else ())]
        if about.type != InteractionType.MODAL:
            fitting.append(CallbackType.MODAL)
    if asked not in fitting:
        text = f"Value must be one of {{{', '.join(map(str, fitting))}}}."
        raise invalid_form((("type",), "BASE_TYPE_CHOICES", text))


async def _answer(
    here: Answering, interaction: Interaction, body: Callback
) -> tuple[Interaction, MessageObject | None]:
    """Post or edit what a callback asks for; return the answered interaction, and @original."""
    updating = replace(interaction, message_id=interaction.about.source_id)
    match body:
        case MessageAnswer():
            refuse_deferred("execute_webhook", body.data)
            message = await compose_answer(here, body.data or WebhookExecute())
            shown = await send_answer(here, interaction, message)
            return replace(interaction, message_id=int(shown.id)), shown
        case DeferredMessageAnswer():
            message = compose_loading(here, (body.data and body.data.flags) or 0)
            shown = await send_answer(here, interaction, message)
            return replace(interaction, message_id=int(shown.id), loading=True), shown
        case UpdateAnswer():
            message = await own_message(here, updating, None)
            return updating, await edit_answer(here, updating, message, body.data or WebhookEdit())
        case DeferredUpdateAnswer():
            # The bot may have deleted the message before it answers.
            message = await find_message(here, updating.message_id or 0, interaction.user_id)
            return updating, message and (await page(here, [message]))[0]
        case ModalAnswer():
            await here.world.load_users([here.who.user_id])
            return replace(updating, modal=encode(modal_json(body.data))), None
        case ChoicesAnswer():
            return interaction, None


def _shown_to_user(here: Answering, waiting: Waiting, body: Callback) -> list[Event]:
    """Return the event with the choices or the modal of a callback. Messages have their own."""
    interaction = waiting.interaction
    if isinstance(body, ChoicesAnswer):
        choices = {"nonce": waiting.nonce, "choices": body.data.choices or ()}
        return [AutocompleteResponse(interaction.user_id, encode(choices))]
    if not isinstance(body, ModalAnswer):
        return []
    bot = here.world.user(interaction.application_id)
    application = here.world.applications.get(interaction.application_id)
    name = bot.username if application is None else application.name
    modal = modal_json(body.data) | {
        "id": str(interaction.id),
        "nonce": waiting.nonce,
        "channel_id": str(interaction.channel_id),
        "application": {"id": str(bot.id), "name": name, "bot": user_json(bot)},
    }
    return [InteractionModalCreate(interaction.user_id, encode(modal))]


def _reply(
    here: Answering, about: InteractionRecord, callback: int, message: MessageObject | None
) -> CallbackObject:
    shown = AnsweredObject(
        id=str(about.id),
        type=about.type,
        channel_id=str(here.channel.id),
        guild_id=UNSET if about.guild_id is None else str(about.guild_id),
    )
    if message is None:
        return CallbackObject(interaction=shown)
    shown.response_message_id = message.id
    shown.response_message_loading = bool(message.flags & MessageFlag.LOADING)
    shown.response_message_ephemeral = bool(message.flags & MessageFlag.EPHEMERAL)
    kind = CallbackType.MESSAGE if callback in _NEW_MESSAGE else CallbackType.UPDATE
    return CallbackObject(interaction=shown, resource=ResourceObject(type=kind, message=message))
