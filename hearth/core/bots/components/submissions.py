"""Validates clicks, selections and modal submissions against what the bot sent.

A bot therefore receives only values that it offered, whatever a client sends.
"""

from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from typing import Annotated, Literal

import msgspec
from msgspec import Meta, Struct

from hearth.core.bots.components.forms import (
    MAX_TEXT_LENGTH,
    MAX_VALUES,
    SELECT_ENTITY_TYPES,
    AnySelect,
    Button,
    ChannelSelect,
    Checkbox,
    ChoiceComponent,
    ColorPicker,
    CustomId,
    EntitySelect,
    FileUpload,
    Input,
    MenuActionItem,
    Path,
    RadioGroup,
    ShortText,
    TextInput,
    get_component_type,
    value_range,
)
from hearth.core.bots.components.serialization import decode_components
from hearth.core.bots.components.tree import Json, walk_stored
from hearth.core.bots.components.validation import REQUIRED
from hearth.core.bots.file_types import file_type_problem
from hearth.core.errors import invalid_form
from hearth.core.guilds.roles import Color
from hearth.core.messages.files.attachments import Attachment
from hearth.core.validation import FormProblem

Values = Annotated[list[ShortText | int], Meta(max_length=MAX_VALUES)]
"""The selected values: option values, IDs or upload indexes."""

_Interactive = Button | MenuActionItem | AnySelect


class SubmittedInput(Struct, kw_only=True):
    """An input of a submitted modal. Texts, colors, radio groups and checkboxes have a `value`."""

    custom_id: CustomId
    value: Annotated[str, Meta(max_length=MAX_TEXT_LENGTH)] | bool | Color | None = None
    values: Values | None = None


class SubmittedPart(Struct, kw_only=True):
    """A label (18) with its `component`, a row (1) with its `components`, or a text (10)."""

    type: Literal[1, 10, 18]
    component: SubmittedInput | None = None
    components: Annotated[list[SubmittedInput], Meta(max_length=1)] | None = None


SubmittedParts = Annotated[list[SubmittedPart], Meta(max_length=5)]
"""The `components` field of a submitted modal."""


class AvailableChoices(Struct, kw_only=True):
    """The choices that a member can select in a channel.

    `channel_type` returns a channel's type, or None if the member cannot view it. `files` maps each
    upload's `id` in the request to its attachment.
    """

    users: Container[int]
    roles: Container[int]
    channel_type: Callable[[int], int | None]
    files: Mapping[str, Attachment] = {}


class ComponentInput(Struct, kw_only=True):
    """The `data` of an interaction, and the IDs that its `resolved` must describe."""

    data: Json = {}
    users: list[int] = []
    roles: list[int] = []
    channels: list[int] = []
    files: list[int] = []


def validate_component_input(
    components: bytes | None,
    component_type: int,
    custom_id: str,
    values: Sequence[str | int] | None,
    available: AvailableChoices,
) -> ComponentInput:
    """Validate a click or selection against the message's `components`.

    Raises for missing or disabled components, and for values that were not offered.
    """
    key = (component_type, custom_id)
    stored = walk_stored(decode_components(components or b"[]"))
    found = next((e for _, e in stored if (e["type"], e.get("custom_id")) == key), None)
    if found is None or found.get("disabled"):
        text = "The message has no such component, or the component is disabled."
        raise invalid_form((("data", "custom_id"), "COMPONENT_VALIDATION_FAILED", text))
    result = ComponentInput(
        data={"id": found["id"], "component_type": component_type, "custom_id": custom_id}
    )
    component: _Interactive = msgspec.convert(found, _Interactive, strict=False)
    if not isinstance(component, Button | MenuActionItem):
        selected = result.data["values"] = [str(value) for value in values or ()]
        if problems := list(
            _validate_selection(component, selected, available, result, ("data", "values"))
        ):
            raise invalid_form(*problems)
    return result


def validate_modal_submission(
    modal: Json, submitted: Sequence[SubmittedPart], available: AvailableChoices
) -> ComponentInput:
    """Validate a submission against `modal`, which comes from `serialize_modal`.

    The result lists all of the modal's parts in order, including those left empty.
    """
    inputs = dict(_iter_inputs(submitted))
    parts: list[Json] = []
    result = ComponentInput(data={"custom_id": modal["custom_id"], "components": parts})
    problems: list[FormProblem] = []
    for index, part in enumerate(modal["components"]):
        parts.append({"type": part["type"], "id": part["id"]})
        if "content" in part:
            continue
        labeled = "component" in part
        stored = part["component"] if labeled else part["components"][0]
        field: Input = msgspec.convert(stored, Input, strict=False)
        item_path = (
            "data",
            "components",
            index,
            *(("component",) if labeled else ("components", 0)),
        )
        path, sent = inputs.pop(
            field.custom_id, (item_path, SubmittedInput(custom_id=field.custom_id))
        )
        output: Json = {
            "type": int(get_component_type(field)),
            "id": field.id,
            "custom_id": field.custom_id,
        }
        problems += _validate_input(field, sent, output, available, result, path)
        parts[-1] |= {"component": output} if labeled else {"components": [output]}
    for path, _ in inputs.values():
        text = "The modal has no such input."
        problems.append(((*path, "custom_id"), "COMPONENT_VALIDATION_FAILED", text))
    if problems:
        raise invalid_form(*problems)
    return result


def _iter_inputs(
    parts: Sequence[SubmittedPart],
) -> Iterator[tuple[str, tuple[Path, SubmittedInput]]]:
    for index, part in enumerate(parts):
        item_path = ("data", "components", index)
        if part.component is not None:
            yield part.component.custom_id, ((*item_path, "component"), part.component)
        for child in part.components or ():
            yield child.custom_id, ((*item_path, "components", 0), child)


def _validate_input(
    field: Input,
    sent: SubmittedInput,
    output: Json,
    available: AvailableChoices,
    result: ComponentInput,
    path: Path,
) -> Iterator[FormProblem]:
    """Write one input's value to `output`, and yield its validation errors."""
    single = isinstance(field, Checkbox | ColorPicker | TextInput | RadioGroup)
    path = (*path, "value" if single else "values")
    if isinstance(field, Checkbox):
        output["value"] = sent.value is True
        if not isinstance(sent.value, bool | None):
            yield path, "BOOLEAN_TYPE_CONVERT", "Must be either true or false."
        return
    if isinstance(field, ColorPicker):
        output["value"] = sent.value
        if isinstance(sent.value, str | bool):
            yield path, "NUMBER_TYPE_COERCE", f'Value "{str(sent.value)[:100]}" is not int.'
        elif sent.value is None and field.required is not False:
            yield path, *REQUIRED
        return
    if isinstance(sent.value, int):
        yield path, "STRING_TYPE_CONVERT", f'Could not interpret "{sent.value}" as string.'
        return
    text = sent.value or ""
    if single:
        selected = [text] if text.strip() else []
        output["value"] = text if isinstance(field, TextInput) else next(iter(selected), None)
    else:
        selected = output["values"] = [str(value) for value in sent.values or ()]
    if not selected and field.required is not False:
        yield path, *REQUIRED
    elif isinstance(field, TextInput):
        minimum, maximum = field.min_length or 0, field.max_length or MAX_TEXT_LENGTH
        if text and not minimum <= len(text) <= maximum:
            yield (
                path,
                "BASE_TYPE_BAD_LENGTH",
                f"Must be between {minimum} and {maximum} in length.",
            )
    elif selected:
        yield from _validate_selection(field, selected, available, result, path)
        if isinstance(field, FileUpload):
            files = [available.files[value] for value in selected if value in available.files]
            output["values"] = [str(file.id) for file in files]
            for file in files:
                if problem := file_type_problem(field.file_types or (), file.filename, path):
                    yield problem


def _validate_selection(
    component: ChoiceComponent,
    selected: Sequence[str],
    available: AvailableChoices,
    result: ComponentInput,
    path: Path,
) -> Iterator[FormProblem]:
    """Record the selected IDs in `result`, and yield any validation errors."""
    minimum, maximum = value_range(component)
    if not minimum <= len(selected) <= maximum:
        yield path, "BASE_TYPE_BAD_LENGTH", f"Must be between {minimum} and {maximum} in length."
    for index, value in enumerate(selected):
        item_path = path if isinstance(component, RadioGroup) else (*path, index)
        if value in selected[:index]:
            yield (
                item_path,
                "SET_TYPE_ALREADY_CONTAINS_VALUE",
                "The set already contains this value",
            )
        elif not _accept_value(component, value, available, result):
            yield item_path, "COMPONENT_VALIDATION_FAILED", "This choice is not available."


def _accept_value(
    component: ChoiceComponent, value: str, available: AvailableChoices, result: ComponentInput
) -> bool:
    """Return whether a component offers `value`. If the value is an ID, record it in `result`."""
    if isinstance(component, FileUpload):
        if value in available.files:
            result.files.append(available.files[value].id)
        return value in available.files
    if not isinstance(component, EntitySelect):
        return any(option.value == value for option in getattr(component, "options", ()))
    if not (value.isascii() and value.isdecimal()) or value.startswith("0"):
        return False
    entity_id, kinds = int(value), SELECT_ENTITY_TYPES[type(component)]
    if "user" in kinds and entity_id in available.users:
        result.users.append(entity_id)
    elif "role" in kinds and entity_id in available.roles:
        result.roles.append(entity_id)
    elif (
        isinstance(component, ChannelSelect)
        and (kind := available.channel_type(entity_id)) is not None
    ):
        if component.channel_types and kind not in component.channel_types:
            return False
        result.channels.append(entity_id)
    else:
        return False
    return True
