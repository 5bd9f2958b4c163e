"""People start interactions: they run commands, use components and submit modals."""

import secrets
from collections.abc import Sequence

import msgspec
from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.bots.deadlines import begin_waiting
from hearth.actions.bots.endpoints import deliver
from hearth.actions.bots.ephemeral import find_message
from hearth.actions.bots.interaction_objects import (
    Json,
    Resolved,
    interaction_object,
    is_capped_out,
    is_installed,
    message_for_bot,
    resolved_object,
)
from hearth.actions.bots.invocations import check_invocation
from hearth.actions.messages.attachments import prepare, store_files
from hearth.actions.messages.components import offered_in
from hearth.actions.messages.in_threads import require_unlocked
from hearth.actions.messages.messages import require_turn
from hearth.actions.messages.reach import require_reachable
from hearth.actions.messages.reading import message_of
from hearth.actions.people.presences import presence_of
from hearth.core.components.uses import Use, check_submission, check_use
from hearth.core.errors import (
    MISSING_ACCESS,
    NOT_A_TEXT_CHANNEL,
    UNKNOWN_APPLICATION,
    UNKNOWN_INTERACTION,
    UNKNOWN_MESSAGE,
    Refused,
    invalid_form,
)
from hearth.core.events.interactions import InteractionCreate as InteractionCreated
from hearth.core.ids import created_ms
from hearth.core.interaction_tokens import Claims, hash_of, make_token
from hearth.core.limits import Rate
from hearth.core.models.attachments import Attachment, AttachmentRequest, PreparedFiles
from hearth.core.models.channels import TEXT_CHANNELS
from hearth.core.models.command_forms import LOCALES
from hearth.core.models.interaction_forms import (
    AutocompleteRequest,
    CommandRequest,
    ComponentRequest,
    InteractionCreate,
    ModalRequest,
    type_of,
)
from hearth.core.models.interaction_metadata import (
    MESSAGE_COMMAND,
    SLASH_COMMAND,
    InteractionRecord,
)
from hearth.core.models.interactions import MODAL_MS, Interaction
from hearth.core.models.messages import Message, MessageFields
from hearth.core.models.users import Application
from hearth.core.operations import OPERATIONS, operation
from hearth.core.permissions import P, resolve
from hearth.core.seal import NONCE_BYTES
from hearth.core.wire import encode
from hearth.world.gate import call
from hearth.world.interactions import Waiting
from hearth.world.languages import known_locale
from hearth.world.paused import is_application_paused
from hearth.world.scopes import AsPerson, InMessages

RATE = Rate(50, per=5)
"""Maximum interactions of a person. Autocomplete sends one for nearly each key."""

COMMAND_RATE = Rate(10, per=5)
"""Maximum commands of a person in one guild or DM."""

_REGIONS = {"en": "en-US", "es": "es-ES", "pt": "pt-BR", "sv": "sv-SE", "zh": "zh-CN"}
"""The locales of languages that bots know only with a region."""


class Interacting(AsPerson):
    """For a person whose request names the channel in its body."""

    def require(self, needs: int) -> None:
        """Accept files. `start_interaction` checks the permission for them in the channel."""


class _Checked(Struct, kw_only=True):
    """A request that passed all checks: its `data` for the bot, and what its answers remember.

    `message` has the component. The other fields are those of `InteractionRecord`.
    """

    data: Json
    named: Resolved
    message: Message | None = None
    name: str = ""
    command_type: int = 0
    target_id: int | None = None
    trigger: InteractionRecord | None = None


@operation("POST", "/interactions", rate=RATE, files=P.ATTACH_FILES)
async def create_interaction(here: Interacting, body: InteractionCreate) -> None:
    """Run a command, use a component, ask for suggestions or submit a modal. Events follow."""
    at: dict[str, int | str] = {"channel_id": body.channel_id}
    start = OPERATIONS["start_interaction"]
    await call(here.world, start, here.who, at, body, uploads=here.uploads)


@operation(name="start_interaction", rate=RATE)
async def start_interaction(here: InMessages, body: InteractionCreate) -> None:
    """Check an interaction in the home of its channel, and send it to the bot."""
    world = here.world
    require_unlocked(here)
    application = await _reachable(here, body.application_id)
    match body:
        case ComponentRequest():
            checked = await _component(here, body)
        case ModalRequest():
            checked = await _submission(here, body)
        case _:
            checked = await _command(here, application, body)
    locale = _closest(body.locale or await known_locale(world, here.who.user_id))
    more: Json = {"data": checked.data}
    if checked.message is not None:
        more["message"] = await message_for_bot(here, checked.message, application.id)
    await world.load_users(checked.named.users)
    offline = await _appears_offline(here, application.bot_id)
    here.admit()  # The caller can have lost the channel during the reads.
    if resolved := resolved_object(here, checked.named):
        checked.data["resolved"] = resolved
    record = InteractionRecord(
        id=world.make_id(),
        type=type_of(body),
        user_id=here.who.user_id,
        guild_id=None if here.snapshot.guild is None else here.guild.id,
        name=checked.name,
        command_type=checked.command_type,
        target_id=checked.target_id,
        trigger=checked.trigger,
    )
    claims = Claims(record.id, application.id, here.channel.id)
    token = make_token(world.settings.key, claims, secrets.token_bytes(NONCE_BYTES))
    shown = interaction_object(here, record, application.id, token, locale) | more
    waiting = _send(here, application, record, token, encode(shown), body.nonce)
    waiting.custom_id = checked.data.get("custom_id", "")
    waiting.offline = offline and not waiting.by_http


async def _appears_offline(here: InMessages, bot_id: int) -> bool:
    """Return whether people see a bot as offline. It may be invisible or about to resume."""
    if bot_id in here.snapshot.presences:
        return False
    try:
        return await presence_of(here.world, bot_id) is None
    except Refused:  # The process with the bot's home is away.
        return False


def _send(
    here: InMessages,
    application: Application,
    record: InteractionRecord,
    token: str,
    json: bytes,
    nonce: str | int | None,
) -> Waiting:
    """Give an interaction to its bot, by the gateway or by HTTP, and wait for the answer."""
    world, answer_s = here.world, here.world.settings.answer_s
    interaction = Interaction(
        id=record.id,
        token_hash=hash_of(token),
        application_id=application.id,
        channel_id=here.channel.id,
        user_id=record.user_id,
        record=encode(record),
    )
    waiting = Waiting(interaction=interaction, nonce=nonce, deadline=world.clock.now() + answer_s)
    begin_waiting(world, waiting)
    started = {"id": str(record.id), "nonce": nonce, "answer_seconds": answer_s}
    events = [InteractionCreated(record.user_id, encode(started))]
    if application.interactions_endpoint_url and world.interactions.endpoints is not None:
        waiting.by_http = True
        world.tasks.start(deliver(world, application, waiting, token, json), name="endpoint")
    else:
        events.insert(0, InteractionCreated(application.bot_id, json, record.guild_id or 0))
    here.tell(events)
    return waiting


async def _reachable(here: InMessages, application_id: int) -> Application:
    """Return an application that the caller may interact with in this channel."""
    world = here.world
    if here.channel.type not in TEXT_CHANNELS:
        raise Refused(NOT_A_TEXT_CHANNEL)
    installed = is_installed(here.snapshot, application_id)
    application = await world.applications.find(application_id) if installed else None
    if application is None:
        raise Refused(UNKNOWN_APPLICATION)
    paused = await is_application_paused(world, here.snapshot, application)
    if paused or is_capped_out(here, application_id):
        raise Refused(MISSING_ACCESS)
    if here.snapshot.guild is None:
        await require_reachable(here)
    return application


async def _command(
    here: InMessages, application: Application, body: CommandRequest | AutocompleteRequest
) -> _Checked:
    typing = isinstance(body, AutocompleteRequest)
    invocation = await check_invocation(here, application, body.data, typing=typing)
    command = invocation.command
    data: Json = {"id": str(command.id), "name": command.name, "type": command.type}
    named = Resolved(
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
            here.require(P.READ_MESSAGE_HISTORY)
            named.message = await message_for_bot(here, message_of(here, target_id), application.id)
    if isinstance(body, CommandRequest):
        if command.type == SLASH_COMMAND:
            require_turn(here)  # Only an answer that everybody sees uses the turn.
        here.limit("commands", COMMAND_RATE)
        if invocation.files:
            ready, files = await _files(here, body.data.attachments, P.ATTACH_FILES)
            for each in invocation.files:
                file = files.get(str(each.id))
                if file is None:
                    raise invalid_form(
                        (each.path, "ATTACHMENT_NOT_FOUND", "There is no such file.")
                    )
                each.argument.value = str(file.id)
                named.files.append(file)
            await store_files(here, ready)
    return _Checked(
        data=data, named=named, name=invocation.name, command_type=command.type, target_id=target_id
    )


async def _component(here: InMessages, body: ComponentRequest) -> _Checked:
    message = await find_message(here, body.message_id, here.who.user_id)
    if message is None:
        raise Refused(UNKNOWN_MESSAGE)
    sender = message.author_id if message.via is None else message.via.application_id
    if sender != body.application_id:
        raise Refused(UNKNOWN_APPLICATION)
    data = body.data
    use = check_use(
        message.components, data.component_type, data.custom_id, data.values, offered_in(here)
    )
    return _Checked(data=use.data, named=_named(use), message=message, target_id=message.id)


async def _submission(here: InMessages, body: ModalRequest) -> _Checked:
    world, me = here.world, here.who.user_id
    opened = await world.interactions.answered.find(body.data.id)
    if (
        opened is None
        or opened.modal is None
        or (opened.user_id, opened.channel_id) != (me, here.channel.id)
        or opened.application_id != body.application_id
        or created_ms(opened.id) + MODAL_MS < world.wall_ms()
    ):
        raise Refused(UNKNOWN_INTERACTION)
    ready, files = await _files(here, body.data.attachments, _needed_for_modal_files(here))
    offered = offered_in(here, {number: file.id for number, file in files.items()})
    use = check_submission(msgspec.json.decode(opened.modal), body.data.components, offered)
    if use.files:
        await store_files(here, ready)
    trigger = opened.about
    source_id = trigger.source_id
    message = None if source_id is None else await find_message(here, source_id, me)
    named = _named(use, ready.files)
    return _Checked(data=use.data, named=named, message=message, trigger=trigger)


def _needed_for_modal_files(here: InMessages) -> int:
    """Return ATTACH_FILES, or 0 if the caller has it apart from a read-only channel.

    Buttons that open a ticket or a report are usually in one. Only the bot gets the files.
    """
    if here.member is None:
        return P.ATTACH_FILES
    bits = resolve(here.snapshot, here.member, here.channel, here.world.wall_ms(), muted=False)
    return P.ATTACH_FILES & ~bits


def _named(use: Use, files: Sequence[Attachment] = ()) -> Resolved:
    used = [each for each in files if each.id in use.files]
    return Resolved(users=use.users, roles=use.roles, channels=use.channels, files=used)


async def _files(
    here: InMessages, wishes: list[AttachmentRequest] | None, needs: int
) -> tuple[PreparedFiles, dict[str, Attachment]]:
    """Return the files of a request, also by their numbers. They belong to no message."""
    if wishes is None:
        numbers = (each.number for each in here.uploads)
        wishes = [AttachmentRequest(id=number) for number in numbers if number is not None]
    ready = await prepare(here, MessageFields(attachments=wishes), needs=needs)
    ready = replace(ready, rows=[replace(row, reader_id=here.who.user_id) for row in ready.rows])
    numbered = zip(enumerate(wishes), ready.files, strict=False)
    return ready, {str(at if wish.id is UNSET else wish.id): file for (at, wish), file in numbered}


def _closest(tag: str) -> str:
    """Return the locale for a language tag such as "de-AT". Libraries know only some locales."""
    language = tag.partition("-")[0]
    found = (tag, language, _REGIONS.get(language))
    return next((each for each in found if each in LOCALES), "en-US")
