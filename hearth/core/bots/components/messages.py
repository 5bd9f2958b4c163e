"""Applies a request's components to a new or edited message."""

from collections.abc import Iterator, Sequence

from msgspec import UNSET, to_builtins
from msgspec.structs import replace

from hearth.core.bots.components.serialization import (
    extract_component_text,
    find_component_files,
    join_text_displays,
    serialize_components,
)
from hearth.core.bots.components.validation import interactive_problems, version_1_problems
from hearth.core.errors import EMPTY_MESSAGE, ApiError, invalid_form
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageFields, MessageFlag
from hearth.core.validation import FormProblem

_V2 = MessageFlag.IS_COMPONENTS_V2


def with_components(
    message: Message,
    body: MessageFields,
    dropped_files: Sequence[Attachment] = (),
    *,
    interactive: bool = True,
) -> Message:
    """Return `message` with the components and the components v2 flag from `body`.

    All other changes must already be applied. `dropped_files` are the files that an edit omits.
    Component files are not listed as attachments, so an edit cannot keep them explicitly; they stay
    as long as a component references them. Without `interactive`, no component may have a
    `custom_id`. Raises for anything that the message's component version does not allow.
    """
    # The flag cannot be removed.
    flags = message.flags | ((body.flags or 0) & _V2)
    if not (flags & _V2 or body.components or message.components):
        return message
    requested = body.components or ()
    problems = list(
        _legacy_field_problems(message) if flags & _V2 else version_1_problems(requested)
    )
    if not interactive:
        problems += interactive_problems(requested)
    if problems:
        raise invalid_form(*problems)
    stored = message.components
    if body.components is not UNSET:
        stored = serialize_components(requested, [*message.attachments, *dropped_files])
    if flags & _V2 and stored is None and message.attachments:
        raise ApiError(EMPTY_MESSAGE)  # Readers would not see the files.
    referenced = [
        file
        for file in find_component_files(stored, dropped_files)
        if file not in message.attachments
    ]
    return replace(
        message,
        flags=int(flags),
        components=stored,
        attachments=(*message.attachments, *referenced),
    )


def _legacy_field_problems(message: Message) -> Iterator[FormProblem]:
    used = {"content": message.content, "embeds": message.embeds, "sticker_ids": message.stickers}
    for name, value in (used | {"poll": message.poll}).items():
        if value:
            text = f"The '{name}' field cannot be used with the flag IS_COMPONENTS_V2."
            yield (name,), "MESSAGE_CANNOT_USE_LEGACY_FIELDS_WITH_COMPONENTS_V2", text


def get_requested_text(body: MessageFields, before: Message | None = None) -> str:
    """Return the component text after applying `body`, for parsing mentions."""
    if not body.components:
        return (
            extract_component_text(before.components) if before and body.components is UNSET else ""
        )
    return join_text_displays(to_builtins(body.components))
