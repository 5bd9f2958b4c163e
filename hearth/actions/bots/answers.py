"""The messages that the token of an interaction can post, edit and delete."""

import hmac
from functools import partial
from typing import ClassVar

from msgspec.structs import replace

from hearth.actions.bots.ephemeral import (
    current_ephemeral,
    find_message,
    remove_ephemeral,
    send_ephemeral,
)
from hearth.actions.bots.interaction_objects import app_permissions, is_capped_out, is_installed
from hearth.actions.messages.messages import (
    compose_edit,
    compose_message,
    remove_message,
    send_edit,
    send_message,
    use_turn,
)
from hearth.actions.messages.new_polls import refuse_ephemeral
from hearth.actions.messages.reading import message_of, page, readable
from hearth.actions.webhooks.posting import Poster
from hearth.actions.webhooks.scopes import GRANTED, TokenInPath
from hearth.core.errors import (
    INVALID_WEBHOOK_TOKEN,
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    UNKNOWN_WEBHOOK,
    Error,
    Refused,
)
from hearth.core.ids import created_ms
from hearth.core.interaction_tokens import PREFIX, Claims, claims_of, hash_of, is_genuine
from hearth.core.models.interaction_metadata import (
    SLASH_COMMAND,
    InteractionRecord,
    InteractionType,
)
from hearth.core.models.interactions import TOKEN_MS, Interaction
from hearth.core.models.messages import (
    Message,
    MessageFlag,
    MessageObject,
    MessageReference,
    MessageType,
    Via,
)
from hearth.core.models.webhooks import (
    EditQuery,
    ExecuteQuery,
    ThreadQuery,
    WebhookEdit,
    WebhookExecute,
)
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.world.home import Home
from hearth.world.scopes import InChannel, Params
from hearth.world.world import World


class ByInteraction(InChannel, TokenInPath):
    """For callers with the token of an interaction. They act as its bot, in its channel.

    The bot answers even where it cannot see or write. Only mentions and voice messages need its
    own permissions.
    """

    token_name: ClassVar[str]
    """The parameter of the path with the token."""
    id_name: ClassVar[str]
    """The parameter of the path with an ID that the token has too."""
    invalid: ClassVar[Error]
    """The error for a token that is wrong or has expired."""

    claims: Claims

    @classmethod
    def sender(cls, who: Principal, params: Params) -> int:
        return claims_of(str(params[cls.token_name])).application_id

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        token = str(params[cls.token_name])
        if not is_genuine(world.settings.key, token):
            raise Refused(cls.invalid)
        claims = claims_of(token)
        named = claims.application_id if cls.id_name == "webhook_id" else claims.interaction_id
        expired = created_ms(claims.interaction_id) + TOKEN_MS < world.wall_ms()
        if expired or params[cls.id_name] != named:
            raise Refused(cls.invalid)
        return await InChannel.place(world, who, {"channel_id": claims.channel_id})

    @classmethod
    def counted_as(cls, home: Home, who: Principal, params: Params) -> Principal:
        claims = claims_of(str(params[cls.token_name]))
        return Principal(kind="webhook", user_id=claims.interaction_id)

    @classmethod
    def channel_named(cls, params: Params) -> int:
        return claims_of(str(params[cls.token_name])).channel_id

    def admit(self) -> None:
        self.claims = claims = claims_of(str(self.params[self.token_name]))
        snapshot = self.home.snapshot
        channel = None if snapshot is None else snapshot.channel(claims.channel_id)
        if snapshot is None or channel is None:
            raise Refused(UNKNOWN_CHANNEL)
        if not is_installed(snapshot, claims.application_id):
            raise Refused(self.invalid)
        self.who = Principal(kind="bot", user_id=claims.application_id)
        self.snapshot, self.member = snapshot, None
        self.channel = channel
        if is_capped_out(self, claims.application_id):
            raise Refused(self.invalid)
        own = app_permissions(self, claims.application_id)
        self._permissions = GRANTED | own & (P.MENTION_EVERYONE | P.SEND_VOICE_MESSAGES)
        if channel.locked:  # Only moderators can start an interaction there.
            self._permissions |= P.MANAGE_THREADS

    def prove(self, interaction: Interaction) -> None:
        """Refuse unless the token is the one that was made for the interaction."""
        given = hash_of(str(self.params[self.token_name]))
        if not hmac.compare_digest(given, interaction.token_hash):
            raise Refused(self.invalid)


def application_of_token(world: World, token: str) -> int | None:
    """Return the application that got the token of an interaction, even if it has expired."""
    return claims_of(token).application_id if is_genuine(world.settings.key, token) else None


def is_ephemeral(message: Message) -> bool:
    """Return whether only one person sees a message."""
    return bool(message.flags & MessageFlag.EPHEMERAL)


async def compose_answer(here: ByInteraction, body: WebhookExecute) -> Message:
    """Return the message that a request describes, for `send_answer`."""
    if body.poll is not None:
        refuse_ephemeral(body.flags or 0)
    message, _ = await compose_message(here, body.as_message(), _via(here))
    return replace(message, flags=message.flags | (body.flags or 0) & MessageFlag.EPHEMERAL)


def compose_loading(here: ByInteraction, flags: int) -> Message:
    """Return the message which shows that a bot is thinking, for `send_answer`."""
    return Message(
        id=here.world.make_id(),
        channel_id=here.channel.id,
        author_id=here.who.user_id,
        type=MessageType.DEFAULT,
        content="",
        flags=MessageFlag.LOADING | flags & MessageFlag.EPHEMERAL,
        via=_via(here),
    )


def _via(here: ByInteraction) -> Via:
    return Via(here.claims.application_id, here.claims.application_id)


async def send_answer(
    here: ByInteraction, interaction: Interaction, message: Message
) -> MessageObject:
    """Send a new message, with the command or the message that it answers."""
    about, log = interaction.about, here.world.log
    await here.world.load_users([message.author_id, *about.user_ids])
    original_id, source_id = interaction.message_id, about.source_id
    # The log has no ephemeral messages. Readers would take one for deleted.
    source = None if source_id is None else readable(log.get(here.channel.id, source_id))
    if original_id is not None and original_id != source_id:
        about = replace(about, original_id=original_id)
    if about.original_id is not None and log.get(here.channel.id, about.original_id):
        source = None  # The first answer tells all readers how this began.
    elif source is not None:
        reference = MessageReference(here.channel.id, source.id, about.guild_id)
        message = replace(message, type=MessageType.REPLY, reference=reference)
    else:
        message = replace(message, type=_type_of(about))
    message = replace(message, id=here.world.make_id(), interaction=about)
    if is_ephemeral(message):
        return await send_ephemeral(here, interaction, message)
    if original_id is None and message.type == MessageType.CHAT_INPUT_COMMAND:
        use_turn(here, interaction.user_id)
    return await send_message(here, message, source)


def _type_of(about: InteractionRecord) -> MessageType:
    if about.first.type != InteractionType.COMMAND:
        return MessageType.DEFAULT
    slash = about.first.command_type == SLASH_COMMAND
    return MessageType.CHAT_INPUT_COMMAND if slash else MessageType.CONTEXT_MENU_COMMAND


async def own_message(
    here: ByInteraction, interaction: Interaction, message_id: int | None
) -> Message:
    """Return @original, or a follow-up. The token reveals nothing about other messages."""
    wanted = message_id or interaction.message_id
    message = None if wanted is None else await find_message(here, wanted, interaction.user_id)
    if message is None or not (
        message.id == interaction.message_id
        or (message.interaction is not None and message.interaction.id == interaction.id)
    ):
        raise Refused(UNKNOWN_MESSAGE)
    return message


async def edit_answer(
    here: ByInteraction, interaction: Interaction, message: Message, body: WebhookEdit
) -> MessageObject:
    """Edit a message that `own_message` returned."""
    # A webhook of the application may have posted the message with the component.
    here.who = Principal(kind="bot", user_id=message.author_id)
    if not is_ephemeral(message):
        current = partial(message_of, here, message.id)
        return await send_edit(here, *await compose_edit(here, body.as_edit(), current))
    current = partial(current_ephemeral, here.world, message.id)
    before, after = await compose_edit(here, body.as_edit(), current)
    return await send_ephemeral(here, interaction, after, before)


class FollowingUp(ByInteraction, Poster):
    """For callers with the token of an interaction that has its first answer."""

    token_name, id_name, invalid = "webhook_token", "webhook_id", INVALID_WEBHOOK_TOKEN

    @classmethod
    def recognises(cls, token: str) -> bool:
        return token.startswith(PREFIX)

    async def post(self, body: WebhookExecute, query: ExecuteQuery) -> MessageObject:
        interaction = await self._answered()
        if interaction.loading and (shown := await self._replace_loading(interaction, body)):
            return shown
        return await send_answer(self, interaction, await compose_answer(self, body))

    async def get(self, message_id: int | None, query: ThreadQuery) -> MessageObject:
        message = await own_message(self, await self._answered(), message_id)
        return (await page(self, [message]))[0]

    async def edit(
        self, message_id: int | None, body: WebhookEdit, query: EditQuery
    ) -> MessageObject:
        interaction = await self._answered()
        message = await own_message(self, interaction, message_id)
        return await edit_answer(self, interaction, message, body)

    async def delete(self, message_id: int | None, query: ThreadQuery) -> None:
        interaction = await self._answered()
        message = await own_message(self, interaction, message_id)
        if is_ephemeral(message):
            await remove_ephemeral(self, interaction, message)
        else:
            await remove_message(self, message)

    async def _answered(self) -> Interaction:
        """Return the interaction. If its first answer is on the way, wait for that."""
        interactions, id = self.world.interactions, self.claims.interaction_id
        waiting = interactions.waiting.get(id)
        if waiting is not None and (waiting.answering or waiting.by_http):
            await waiting.over.wait()
        interaction = await interactions.answered.find(id)
        if interaction is None or interaction.about.type == InteractionType.AUTOCOMPLETE:
            raise Refused(UNKNOWN_WEBHOOK)
        self.prove(interaction)
        return interaction

    async def _replace_loading(
        self, interaction: Interaction, body: WebhookExecute
    ) -> MessageObject | None:
        """Put a follow-up in the place of "thinking"; return None if that message is gone."""
        answered = self.world.interactions.answered
        # Noted before anything awaits: of two follow-ups at once, the second is a new message.
        answered.save(replace(interaction, loading=False))
        try:
            message = await find_message(self, interaction.message_id or 0, interaction.user_id)
            if message is None or not message.flags & MessageFlag.LOADING:
                return None
            fields = {name: getattr(body, name) for name in WebhookEdit.__struct_fields__}
            return await edit_answer(self, interaction, message, WebhookEdit(**fields))
        except Refused:
            answered.save(interaction)
            raise


Poster.kinds.append(FollowingUp)
