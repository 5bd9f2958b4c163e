"""Checks a click, a selection or a submitted modal against what the bot sent.

A bot therefore gets only values that it offered, whatever a client sends.
"""

from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from typing import Annotated, Literal

import msgspec
from msgspec import Meta, Struct

from hearth.core.components.forms import (
    ENTITIES,
    MOST_TEXT,
    MOST_VALUES,
    AnySelect,
    Button,
    ChannelSelect,
    Checkbox,
    Choosing,
    CustomId,
    EntitySelect,
    FileUpload,
    Input,
    Path,
    RadioGroup,
    ShortText,
    TextInput,
    type_of,
    value_range,
)
from hearth.core.components.rules import REQUIRED
from hearth.core.components.stored import Json, decode, nested
from hearth.core.errors import invalid_form
from hearth.core.wire import Problem

Values = Annotated[list[ShortText | int], Meta(max_length=MOST_VALUES)]
"""The values that a member chose: of options, or IDs, or the numbers of files."""


class SubmittedInput(Struct, kw_only=True):
    """An input of a submitted modal. Texts, radio groups and checkboxes have one `value`."""

    custom_id: CustomId
    value: Annotated[str, Meta(max_length=MOST_TEXT)] | bool | None = None
    values: Values | None = None


class SubmittedPart(Struct, kw_only=True):
    """A label (18) with its `component`, a row (1) with its `components`, or a text (10)."""

    type: Literal[1, 10, 18]
    component: SubmittedInput | None = None
    components: Annotated[list[SubmittedInput], Meta(max_length=1)] | None = None


Submitted = Annotated[list[SubmittedPart], Meta(max_length=5)]
"""The field `components` of a submitted modal."""


class Offered(Struct, kw_only=True):
    """The things that a member can choose in one place.

    `channel_type` returns the type of a channel, or None unless the member sees it. `files` has the
    attachment ID of each file of the request, by the `id` that the request gave it.
    """

    users: Container[int]
    roles: Container[int]
    channel_type: Callable[[int], int | None]
    files: Mapping[str, int] = {}


class Use(Struct, kw_only=True):
    """The `data` of an interaction, and the IDs that its `resolved` must describe."""

    data: Json = {}
    users: list[int] = []
    roles: list[int] = []
    channels: list[int] = []
    files: list[int] = []


def check_use(
    components: bytes | None,
    component_type: int,
    custom_id: str,
    values: Sequence[str | int] | None,
    offered: Offered,
) -> Use:
    """Return a click or a selection as the bot gets it. `components` are those of the message.

    Refuses components that are missing or disabled, and values that were not offered.
    """
    wanted = (component_type, custom_id)
    stored = nested(decode(components or b"[]"))
    found = next((e for _, e in stored if (e["type"], e.get("custom_id")) == wanted), None)
    if found is None or found.get("disabled"):
        text = "The message has no such component, or the component is disabled."
        raise invalid_form((("data", "custom_id"), "COMPONENT_VALIDATION_FAILED", text))
    use = Use(data={"id": found["id"], "component_type": component_type, "custom_id": custom_id})
    component: Button | AnySelect = msgspec.convert(found, Button | AnySelect, strict=False)
    if not isinstance(component, Button):
        chosen = use.data["values"] = [str(each) for each in values or ()]
        if wrong := list(_choose(component, chosen, offered, use, ("data", "values"))):
            raise invalid_form(*wrong)
    return use


def check_submission(modal: Json, submitted: Sequence[SubmittedPart], offered: Offered) -> Use:
    """Return a submitted modal as the bot gets it. `modal` comes from `modal_json`.

    The result has all parts of the modal in their order, also those that the member left empty.
    """
    given = dict(_inputs(submitted))
    parts: list[Json] = []
    use = Use(data={"custom_id": modal["custom_id"], "components": parts})
    wrong: list[Problem] = []
    for index, part in enumerate(modal["components"]):
        parts.append({"type": part["type"], "id": part["id"]})
        if "content" in part:
            continue
        labelled = "component" in part
        stored = part["component"] if labelled else part["components"][0]
        field: Input = msgspec.convert(stored, Input, strict=False)
        place = ("data", "components", index, *(("component",) if labelled else ("components", 0)))
        path, sent = given.pop(field.custom_id, (place, SubmittedInput(custom_id=field.custom_id)))
        answer: Json = {"type": int(type_of(field)), "id": field.id, "custom_id": field.custom_id}
        wrong += _answer(field, sent, answer, offered, use, path)
        parts[-1] |= {"component": answer} if labelled else {"components": [answer]}
    for path, _ in given.values():
        text = "The modal has no such input."
        wrong.append(((*path, "custom_id"), "COMPONENT_VALIDATION_FAILED", text))
    if wrong:
        raise invalid_form(*wrong)
    return use


def _inputs(parts: Sequence[SubmittedPart]) -> Iterator[tuple[str, tuple[Path, SubmittedInput]]]:
    for index, part in enumerate(parts):
        place = ("data", "components", index)
        if part.component is not None:
            yield part.component.custom_id, ((*place, "component"), part.component)
        for each in part.components or ():
            yield each.custom_id, ((*place, "components", 0), each)


def _answer(
    field: Input, sent: SubmittedInput, answer: Json, offered: Offered, use: Use, path: Path
) -> Iterator[Problem]:
    """Write the value of one input into `answer`, and yield what is wrong with the value."""
    single = isinstance(field, Checkbox | TextInput | RadioGroup)
    path = (*path, "value" if single else "values")
    if isinstance(field, Checkbox):
        answer["value"] = sent.value is True
        if isinstance(sent.value, str):
            yield path, "BOOLEAN_TYPE_CONVERT", "Must be either true or false."
        return
    if isinstance(sent.value, bool):
        yield path, "STRING_TYPE_CONVERT", f'Could not interpret "{sent.value}" as string.'
        return
    text = sent.value or ""
    if single:
        chosen = [text] if text.strip() else []
        answer["value"] = text if isinstance(field, TextInput) else next(iter(chosen), None)
    else:
        chosen = answer["values"] = [str(each) for each in sent.values or ()]
    if not chosen and field.required is not False:
        yield path, *REQUIRED
    elif isinstance(field, TextInput):
        least, most = field.min_length or 0, field.max_length or MOST_TEXT
        if text and not least <= len(text) <= most:
            yield path, "BASE_TYPE_BAD_LENGTH", f"Must be between {least} and {most} in length."
    elif chosen:
        yield from _choose(field, chosen, offered, use, path)
        if isinstance(field, FileUpload):
            answer["values"] = [str(offered.files.get(each)) for each in chosen]


def _choose(
    component: Choosing, chosen: Sequence[str], offered: Offered, use: Use, path: Path
) -> Iterator[Problem]:
    """Note the chosen IDs in `use`, and yield what is wrong with the choice."""
    least, most = value_range(component)
    if not least <= len(chosen) <= most:
        yield path, "BASE_TYPE_BAD_LENGTH", f"Must be between {least} and {most} in length."
    for index, value in enumerate(chosen):
        place = path if isinstance(component, RadioGroup) else (*path, index)
        if value in chosen[:index]:
            yield place, "SET_TYPE_ALREADY_CONTAINS_VALUE", "The set already contains this value"
        elif not _note(component, value, offered, use):
            yield place, "COMPONENT_VALIDATION_FAILED", "This choice is not available."


def _note(component: Choosing, value: str, offered: Offered, use: Use) -> bool:
    """Return whether a component offers `value`. If the value is an ID, note it in `use`."""
    if isinstance(component, FileUpload):
        if value in offered.files:
            use.files.append(offered.files[value])
        return value in offered.files
    if not isinstance(component, EntitySelect):
        return any(each.value == value for each in getattr(component, "options", ()))
    if not (value.isascii() and value.isdecimal()) or value.startswith("0"):
        return False
    chosen, kinds = int(value), ENTITIES[type(component)]
    if "user" in kinds and chosen in offered.users:
        use.users.append(chosen)
    elif "role" in kinds and chosen in offered.roles:
        use.roles.append(chosen)
    elif (
        isinstance(component, ChannelSelect) and (kind := offered.channel_type(chosen)) is not None
    ):
        if component.channel_types and kind not in component.channel_types:
            return False
        use.channels.append(chosen)
    else:
        return False
    return True
