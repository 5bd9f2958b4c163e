"""Puts the components of a request into a new or an edited message."""

from collections.abc import Iterator, Sequence

from msgspec import UNSET, to_builtins
from msgspec.structs import replace

from hearth.core.components.rules import interactive_problems, version_1_problems
from hearth.core.components.stored import components_json, files_in, paragraphs, text_of
from hearth.core.errors import EMPTY_MESSAGE, Refused, invalid_form
from hearth.core.models.attachments import Attachment
from hearth.core.models.messages import Message, MessageFields, MessageFlag
from hearth.core.wire import Problem

_V2 = MessageFlag.IS_COMPONENTS_V2


def with_components(
    message: Message,
    body: MessageFields,
    left_out: Sequence[Attachment] = (),
    *,
    interactive: bool = True,
) -> Message:
    """Return `message` with the components of `body`, and with its flag for version 2.

    `message` has all other changes of `body` already. `left_out` are the files that an edit drops.
    Readers do not see the files of components among the attachments, so an edit cannot name them.
    They stay as long as a component shows them. Without `interactive`, nothing may have a
    `custom_id`. Refuses what the version of the message does not allow.
    """
    # The flag cannot be removed.
    flags = message.flags | ((body.flags or 0) & _V2)
    if not (flags & _V2 or body.components or message.components):
        return message
    asked = body.components or ()
    found = list(_legacy_fields(message) if flags & _V2 else version_1_problems(asked))
    if not interactive:
        found += interactive_problems(asked)
    if found:
        raise invalid_form(*found)
    stored = message.components
    if body.components is not UNSET:
        stored = components_json(asked, [*message.attachments, *left_out])
    if flags & _V2 and stored is None and message.attachments:
        raise Refused(EMPTY_MESSAGE)  # Readers would not see the files.
    kept = [file for file in files_in(stored, left_out) if file not in message.attachments]
    return replace(
        message, flags=int(flags), components=stored, attachments=(*message.attachments, *kept)
    )


def _legacy_fields(message: Message) -> Iterator[Problem]:
    used = {"content": message.content, "embeds": message.embeds, "sticker_ids": message.stickers}
    for name, value in (used | {"poll": message.poll}).items():
        if value:
            text = f"The '{name}' field cannot be used with the flag IS_COMPONENTS_V2."
            yield (name,), "MESSAGE_CANNOT_USE_LEGACY_FIELDS_WITH_COMPONENTS_V2", text


def asked_text(body: MessageFields, before: Message | None = None) -> str:
    """Return the texts that the components of a message have after `body`, for its mentions."""
    if not body.components:
        return text_of(before.components) if before and body.components is UNSET else ""
    return paragraphs(to_builtins(body.components))
