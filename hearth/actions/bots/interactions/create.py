"""Creates interactions when users run commands, use components or submit modals."""

import secrets
from collections.abc import Sequence

import msgspec
from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.bots.commands.invocations import validate_invocation
from hearth.actions.bots.interactions.ephemeral import find_message
from hearth.actions.bots.interactions.http_endpoints import deliver_to_endpoint
from hearth.actions.bots.interactions.payloads import (
    Json,
    ResolvedData,
    interaction_object,
    is_blocked_by_cap,
    is_installed,
    resolved_object,
    serialize_message_for_bot,
)
from hearth.actions.bots.interactions.role_menus import (
    is_role_menu_button,
    press_role_menu_button,
    sets_role,
)
from hearth.actions.bots.interactions.timeouts import add_pending
from hearth.actions.messages.archive import writes_in_public
from hearth.actions.messages.components import select_choices
from hearth.actions.messages.files.attachments import prepare_attachments, store_files
from hearth.actions.messages.render import load_message
from hearth.actions.messages.slow_mode import check_slow_mode
from hearth.actions.messages.thread_activity import require_unlocked
from hearth.core.bots.commands.forms import LOCALES
from hearth.core.bots.components.submissions import (
    ComponentInput,
    validate_component_input,
    validate_modal_submission,
)
from hearth.core.bots.file_types import file_type_problem
from hearth.core.bots.interactions.events import InteractionCreate
from hearth.core.bots.interactions.forms import (
    AnyInteractionRequest,
    AutocompleteRequest,
    CommandRequest,
    ComponentRequest,
    ModalRequest,
    get_type_tag,
)
from hearth.core.bots.interactions.message_metadata import (
    MESSAGE_COMMAND,
    SLASH_COMMAND,
    InteractionRecord,
)
from hearth.core.bots.interactions.models import MODAL_TTL_MS, Interaction
from hearth.core.bots.interactions.tokens import (
    InteractionClaims,
    create_interaction_token,
    hash_interaction_token,
)
from hearth.core.encryption import NONCE_BYTES
from hearth.core.errors import (
    MISSING_ACCESS,
    NOT_A_TEXT_CHANNEL,
    UNKNOWN_APPLICATION,
    UNKNOWN_INTERACTION,
    UNKNOWN_MESSAGE,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.i18n.negotiation import negotiate_locale
from hearth.core.idempotency import Action
from hearth.core.ids import created_ms
from hearth.core.messages.files.attachments import Attachment, AttachmentRequest, PreparedFiles
from hearth.core.messages.models import Message, MessageFields
from hearth.core.operations import operation
from hearth.core.permissions import P, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.core.serialization import encode
from hearth.core.users.models import Application
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import load_locale
from hearth.runtime.moderation.paused import is_application_paused
from hearth.runtime.scopes import HumanScope, MessageScope, Params
from hearth.runtime.state.interactions import PendingInteraction

RATE = Rate(50, per=5)
"""Per-user rate limit. Autocomplete sends an interaction for nearly every keystroke."""

COMMAND_RATE = Rate(10, per=5)
"""Per-user rate limit for commands in one guild or DM."""

_REGIONAL_LOCALES = {"sv": "sv-SE", "zh": "zh-CN"}
"""Default locales for untranslated languages that Discord supports only with a region."""


class InteractionCreateScope(HumanScope):
    """Admits human users. The channel comes from the request body, not the path."""

    def require(self, needs: int) -> None:
        """Allow uploads. `start_interaction` checks the permission once the channel is known."""


class _ValidatedInteraction(Struct, kw_only=True):
    """A validated request: the `data` for the bot, and the metadata stored with its responses.

    `message` contains the component that was used. The remaining fields match `InteractionRecord`.
    """

    data: Json
    resolved: ResolvedData
    message: Message | None = None
    name: str = ""
    command_type: int = 0
    target_id: int | None = None
    trigger: InteractionRecord | None = None


def _is_submission(params: Params, body: object) -> bool:
    if isinstance(body, ComponentRequest) and sets_role(body):
        return False
    return not isinstance(body, AutocompleteRequest)


@operation(
    "POST",
    "/interactions",
    rate=RATE,
    files=P.ATTACH_FILES,
    extension=True,
    retry=Action(applies=_is_submission),
)
async def create_interaction(scope: InteractionCreateScope, body: AnyInteractionRequest) -> None:
    """Run a command, use a component, request autocomplete or submit a modal.

    The result arrives as gateway events.
    """
    params: dict[str, int | str] = {"channel_id": body.channel_id}
    await dispatch(
        scope.runtime, start_interaction, scope.caller, params, body, uploads=scope.uploads
    )


@operation(rate=RATE)
async def start_interaction(scope: MessageScope, body: AnyInteractionRequest) -> None:
    """Validate an interaction in its channel's aggregate, and send it to the bot."""
    runtime = scope.runtime
    require_unlocked(scope)
    if isinstance(body, ComponentRequest) and await is_role_menu_button(scope, body):
        await press_role_menu_button(scope, body)
        return
    application = await _get_available_application(scope, body.application_id)
    match body:
        case ComponentRequest():
            validated = await _validate_component(scope, body)
        case ModalRequest():
            validated = await _validate_modal(scope, body)
        case _:
            validated = await _validate_command(scope, application, body)
    locale = _closest_locale(body.locale or await load_locale(runtime, scope.caller.user_id))
    extra: Json = {"data": validated.data}
    if validated.message is not None:
        extra["message"] = await serialize_message_for_bot(scope, validated.message, application.id)
    await runtime.load_users(validated.resolved.users)
    offline = await _appears_offline(scope, application.bot_id)
    scope.authorize()  # The caller may have lost access during the reads.
    if resolved := resolved_object(scope, validated.resolved, application.bot_id):
        validated.data["resolved"] = resolved
    trigger = validated.trigger
    record = InteractionRecord(
        id=runtime.make_id(),
        type=get_type_tag(body),
        user_id=scope.caller.user_id,
        guild_id=None if scope.snapshot.guild is None else scope.guild.id,
        name=validated.name,
        command_type=validated.command_type,
        target_id=validated.target_id,
        trigger=trigger,
        private=not writes_in_public(scope, body) or bool(trigger and trigger.private),
    )
    claims = InteractionClaims(record.id, application.id, scope.channel.id)
    token = create_interaction_token(runtime.settings.key, claims, secrets.token_bytes(NONCE_BYTES))
    payload = interaction_object(scope, record, application.id, token, locale) | extra
    pending = _send_to_bot(scope, application, record, token, encode(payload), body.nonce)
    pending.custom_id = validated.data.get("custom_id", "")
    pending.offline = offline and not pending.by_http


async def _appears_offline(scope: MessageScope, bot_id: int) -> bool:
    """Return whether a bot appears offline. It may just be invisible or about to resume."""
    if bot_id in scope.snapshot.presences:
        return False
    return not await scope.runtime.presence.fetch([bot_id])


# On a crash: only state in memory is lost.
def _send_to_bot(
    scope: MessageScope,
    application: Application,
    record: InteractionRecord,
    token: str,
    json: bytes,
    nonce: str | int | None,
) -> PendingInteraction:
    """Deliver an interaction over the gateway or HTTP, and start its response timeout."""
    runtime, answer_s = scope.runtime, scope.runtime.settings.answer_s
    interaction = Interaction(
        id=record.id,
        token_hash=hash_interaction_token(token),
        application_id=application.id,
        channel_id=scope.channel.id,
        user_id=record.user_id,
        record=encode(record),
    )
    pending = PendingInteraction(
        interaction=interaction, nonce=nonce, deadline=runtime.clock.now() + answer_s
    )
    add_pending(runtime, pending)
    started = {"id": str(record.id), "nonce": nonce, "answer_seconds": answer_s}
    events = [InteractionCreate(record.user_id, encode(started))]
    if application.interactions_endpoint_url and runtime.interactions.endpoints is not None:
        pending.by_http = True
        runtime.tasks.start(
            deliver_to_endpoint(runtime, application, pending, token, json), name="endpoint"
        )
    else:
        events.insert(0, InteractionCreate(application.bot_id, json, record.guild_id or 0))
    scope.publish(events)
    return pending


async def _get_available_application(scope: MessageScope, application_id: int) -> Application:
    """Return an application that the caller may interact with in this channel."""
    runtime = scope.runtime
    if scope.channel.type not in TEXT_CHANNELS:
        raise ApiError(NOT_A_TEXT_CHANNEL)
    installed = is_installed(scope.snapshot, application_id)
    application = await runtime.applications.find(application_id) if installed else None
    if application is None:
        raise ApiError(UNKNOWN_APPLICATION)
    paused = await is_application_paused(runtime, scope.snapshot, application)
    if paused or is_blocked_by_cap(scope, application_id):
        raise ApiError(MISSING_ACCESS)
    return application


async def _validate_command(
    scope: MessageScope, application: Application, body: CommandRequest | AutocompleteRequest
) -> _ValidatedInteraction:
    autocomplete = isinstance(body, AutocompleteRequest)
    invocation = await validate_invocation(scope, application, body.data, autocomplete=autocomplete)
    command = invocation.command
    data: Json = {"id": str(command.id), "name": command.name, "type": command.type}
    resolved = ResolvedData(
        users=[*invocation.users], roles=[*invocation.roles], channels=[*invocation.channels]
    )
    if command.guild_id is not None:
        data["guild_id"] = str(command.guild_id)
    if invocation.options:
        data["options"] = invocation.options
    target_id = None if command.type == SLASH_COMMAND else body.data.target_id
    if target_id is not None:
        data["target_id"] = str(target_id)
        if command.type == MESSAGE_COMMAND:
            # Otherwise, a bot that quotes messages would reveal the history.
            scope.require(P.READ_MESSAGE_HISTORY)
            resolved.message = await serialize_message_for_bot(
                scope, await load_message(scope, target_id), application.id
            )
    if isinstance(body, CommandRequest):
        if command.type == SLASH_COMMAND:
            check_slow_mode(scope)  # Only a public response counts against slowmode.
        scope.rate_limit("commands", COMMAND_RATE)
        if invocation.files:
            prepared, files = await _prepare_files(scope, body.data.attachments, P.ATTACH_FILES)
            for item in invocation.files:
                file = files.get(str(item.id))
                if file is None:
                    raise invalid_form(
                        (item.path, "ATTACHMENT_NOT_FOUND", "There is no such file.")
                    )
                file_types = item.option.file_types or ()
                if problem := file_type_problem(file_types, file.filename, item.path):
                    raise invalid_form(problem)
                item.argument.value = str(file.id)
                resolved.files.append(file)
            await store_files(scope, prepared)
    return _ValidatedInteraction(
        data=data,
        resolved=resolved,
        name=invocation.name,
        command_type=command.type,
        target_id=target_id,
    )


async def _validate_component(scope: MessageScope, body: ComponentRequest) -> _ValidatedInteraction:
    message = await find_message(scope, body.message_id, scope.caller.user_id)
    if message is None:
        raise ApiError(UNKNOWN_MESSAGE)
    sender = message.author_id if message.via is None else message.via.application_id
    if sender != body.application_id:
        raise ApiError(UNKNOWN_APPLICATION)
    data = body.data
    submitted = validate_component_input(
        message.components, data.component_type, data.custom_id, data.values, select_choices(scope)
    )
    return _ValidatedInteraction(
        data=submitted.data, resolved=_to_resolved(submitted), message=message, target_id=message.id
    )


async def _validate_modal(scope: MessageScope, body: ModalRequest) -> _ValidatedInteraction:
    runtime, caller_id = scope.runtime, scope.caller.user_id
    opener = await runtime.interactions.acknowledged.find(body.data.id)
    if (
        opener is None
        or opener.modal is None
        or (opener.user_id, opener.channel_id) != (caller_id, scope.channel.id)
        or opener.application_id != body.application_id
        or created_ms(opener.id) + MODAL_TTL_MS < runtime.wall_ms()
    ):
        raise ApiError(UNKNOWN_INTERACTION)
    prepared, files = await _prepare_files(
        scope, body.data.attachments, _modal_upload_permission(scope)
    )
    offered = select_choices(scope, files)
    submitted = validate_modal_submission(
        msgspec.json.decode(opener.modal), body.data.components, offered
    )
    if submitted.files:
        await store_files(scope, prepared)
    trigger = opener.info
    source_id = trigger.source_id
    message = None if source_id is None else await find_message(scope, source_id, caller_id)
    resolved = _to_resolved(submitted, prepared.files)
    return _ValidatedInteraction(
        data=submitted.data, resolved=resolved, message=message, trigger=trigger
    )


def _modal_upload_permission(scope: MessageScope) -> int:
    """Return the permission required for modal uploads: ATTACH_FILES, or 0 if it is waived.

    It is waived if the caller lacks it only because the channel is read-only. Ticket and report
    buttons usually live in such channels, and only the bot receives the files.
    """
    if scope.member is None:
        return P.ATTACH_FILES
    bits = resolve_permissions(
        scope.snapshot, scope.member, scope.channel, scope.runtime.wall_ms(), muted=False
    )
    return P.ATTACH_FILES & ~bits


def _to_resolved(submitted: ComponentInput, files: Sequence[Attachment] = ()) -> ResolvedData:
    used = [file for file in files if file.id in submitted.files]
    return ResolvedData(
        users=submitted.users, roles=submitted.roles, channels=submitted.channels, files=used
    )


async def _prepare_files(
    scope: MessageScope, requests: list[AttachmentRequest] | None, needs: int
) -> tuple[PreparedFiles, dict[str, Attachment]]:
    """Prepare a request's files, which belong to no message, and index them by upload number."""
    if requests is None:
        numbers = (upload.number for upload in scope.uploads)
        requests = [AttachmentRequest(id=number) for number in numbers if number is not None]
    prepared = await prepare_attachments(scope, MessageFields(attachments=requests), needs=needs)
    prepared = replace(
        prepared, rows=[replace(row, reader_id=scope.caller.user_id) for row in prepared.rows]
    )
    numbered = zip(enumerate(requests), prepared.files, strict=False)
    return prepared, {
        str(index if request.id is UNSET else request.id): file
        for (index, request), file in numbered
    }


def _closest_locale(tag: str) -> str:
    """Map a language tag such as "de-AT" to a locale that bot libraries accept."""
    language = tag.partition("-")[0]
    candidates = (tag, language, negotiate_locale(tag), _REGIONAL_LOCALES.get(language))
    return next((locale for locale in candidates if locale in LOCALES), "en-US")
