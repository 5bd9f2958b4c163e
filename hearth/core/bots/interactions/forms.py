"""Request bodies for user interactions and bot callbacks, discriminated by `type`."""

from collections.abc import Iterable
from typing import Annotated, Any

from msgspec import Meta, Struct, field

from hearth.core.bots.commands.arguments import CommandInput
from hearth.core.bots.commands.forms import ChoiceForm
from hearth.core.bots.components.forms import CustomId, Modal
from hearth.core.bots.components.submissions import SubmittedParts, Values
from hearth.core.bots.components.validation import modal_problems
from hearth.core.messages.models import AttachmentRequests
from hearth.core.serialization import Bits, Form, Nonce, Snowflake, skipping_null
from hearth.core.validation import FormProblem
from hearth.core.webhooks.models import WebhookEdit, WebhookExecute

MAX_CHOICES = 25
"""Maximum number of autocomplete choices."""

MAX_CHOICE_LENGTH = 100
"""Maximum length of an autocomplete choice's value."""


# Users (discord-userdoccers, "Create interaction")


class CommandData(CommandInput, kw_only=True):
    """A command with its files. The value of a file option is the `id` of its attachment."""

    attachments: AttachmentRequests | None = None


class ComponentData(Struct, kw_only=True):
    """A click on a button, or the choice in a select."""

    component_type: Annotated[int, Meta(ge=1, le=255)]
    custom_id: CustomId
    values: Values | None = None


class ModalData(Struct, kw_only=True):
    """A submitted modal with its files. `id` is the interaction that opened it."""

    id: Snowflake
    custom_id: CustomId
    components: SubmittedParts
    attachments: AttachmentRequests | None = None


class InteractionRequest(Struct, kw_only=True, tag_field="type"):
    """Fields common to all interactions. Events echo `nonce`. `locale` is the client's language."""

    application_id: Snowflake
    channel_id: Snowflake
    nonce: Nonce | None = None
    locale: Annotated[str, Meta(max_length=35)] | None = None
    archive_consent: bool = True


class CommandRequest(InteractionRequest, kw_only=True, tag=2):
    """A user runs a command."""

    data: CommandData

    @property
    def attachments(self) -> AttachmentRequests | None:
        """The files, under the same attribute name as in other requests."""
        return self.data.attachments


class ComponentRequest(InteractionRequest, kw_only=True, tag=3):
    """A user uses a component of a message."""

    message_id: Snowflake
    data: ComponentData


class AutocompleteRequest(InteractionRequest, kw_only=True, tag=4):
    """A user types into an option with autocomplete."""

    data: CommandInput


class ModalRequest(InteractionRequest, kw_only=True, tag=5):
    """A user submits a modal."""

    data: ModalData

    @property
    def attachments(self) -> AttachmentRequests | None:
        """The files, under the same attribute name as in other requests."""
        return self.data.attachments


AnyInteractionRequest = CommandRequest | ComponentRequest | AutocompleteRequest | ModalRequest
"""Body of create_interaction."""


# Bots (Discord reference, "Interaction response object")


class BaseCallback(Form, kw_only=True, tag_field="type"):
    """The base for a bot's initial response."""


class MessageCallback(BaseCallback, kw_only=True, tag=4):
    """The bot responds with a new message."""

    data: WebhookExecute | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Yield the message's validation errors."""
        return _data_problems(self.data)


class DeferredData(Struct, kw_only=True):
    """The `data` of a deferred message. Only the EPHEMERAL flag is used."""

    flags: Bits | None = None


class DeferredMessageCallback(BaseCallback, kw_only=True, tag=5):
    """The bot shows that it is thinking, and sends the message later."""

    data: DeferredData | None = None


class DeferredUpdateCallback(BaseCallback, kw_only=True, tag=6):
    """The bot acknowledges a component interaction, and may edit its message later."""


class UpdateCallback(BaseCallback, kw_only=True, tag=7):
    """The bot edits the message with the component."""

    data: WebhookEdit | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Yield the edit's validation errors."""
        return _data_problems(self.data)


class AutocompleteChoices(Struct, kw_only=True):
    """The values that a bot suggests."""

    choices: Annotated[list[ChoiceForm], skipping_null(MAX_CHOICES)] | None = None


class AutocompleteCallback(BaseCallback, kw_only=True, tag=8):
    """The bot responds with autocomplete choices."""

    data: AutocompleteChoices = field(default_factory=AutocompleteChoices)

    def problems(self) -> Iterable[FormProblem]:
        """Yield the values that are too long."""
        for index, choice in enumerate(self.data.choices or ()):
            path = ("data", "choices", index, "value")
            if len(str(choice.value)) > MAX_CHOICE_LENGTH:
                yield (
                    path,
                    "BASE_TYPE_MAX_LENGTH",
                    f"Must be {MAX_CHOICE_LENGTH} or fewer in length.",
                )
            elif isinstance(choice.value, int) and abs(choice.value) > 1 << 53:
                yield path, "NUMBER_TYPE_MAX", f"Must be between {-(1 << 53)} and {1 << 53}."


class ModalCallback(BaseCallback, kw_only=True, tag=9):
    """The bot opens a modal."""

    data: Modal

    def problems(self) -> Iterable[FormProblem]:
        """Yield the modal's validation errors."""
        return modal_problems(self.data)


Callback = (
    MessageCallback
    | DeferredMessageCallback
    | DeferredUpdateCallback
    | UpdateCallback
    | AutocompleteCallback
    | ModalCallback
)
"""Body of create_interaction_response."""


class CallbackQuery(Struct, kw_only=True):
    """Query parameters for create_interaction_response."""

    with_response: bool | None = None


def get_type_tag(form: InteractionRequest | BaseCallback) -> int:
    """Return the `type` of an interaction or of a callback."""
    tag: Any = form.__struct_config__.tag
    return tag


def _data_problems(data: Form | None) -> Iterable[FormProblem]:
    problems = () if data is None else data.problems()
    return ((("data", *path), code, text) for path, code, text in problems)
