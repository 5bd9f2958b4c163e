"""Validation rules for components and modals that their types cannot express."""

from collections.abc import Iterator, Sequence
from itertools import islice

from hearth.core.bots.components.forms import (
    MAX_COMPONENTS,
    MAX_TEXT_LENGTH,
    SELECT_ENTITY_TYPES,
    ActionRow,
    Button,
    ButtonStyle,
    CheckboxGroup,
    ChoiceComponent,
    Component,
    ComponentEmoji,
    EntitySelect,
    FileDisplay,
    FileUpload,
    InputRow,
    MediaGallery,
    MenuActionItem,
    MenuActionItemStyle,
    Modal,
    OverflowMenu,
    Path,
    RadioGroup,
    SelectMenu,
    SelectOption,
    StringSelect,
    TextDisplay,
    TextInput,
    Thumbnail,
    get_custom_id,
    value_range,
)
from hearth.core.bots.components.tree import walk_components
from hearth.core.messages.embeds import IMAGE_SCHEMES, LINK_SCHEMES, url_problem
from hearth.core.text.emoji import normalize_emoji
from hearth.core.validation import FormProblem

MAX_ROWS = 5
"""Maximum number of action rows without the components v2 flag."""

REQUIRED = ("BASE_TYPE_REQUIRED", "This field is required")


def component_problems(
    components: Sequence[Component], path: Path = ("components",)
) -> Iterator[FormProblem]:
    """Yield the validation errors in type-checked components of either version."""
    flattened = list(islice(walk_components(components, path), MAX_COMPONENTS + 1))
    if len(flattened) > MAX_COMPONENTS:
        text = f"Total number of components cannot exceed {MAX_COMPONENTS}"
        yield path, "COMPONENT_MAX_TOTAL_COMPONENTS_EXCEEDED", text
    if (
        sum(len(item.content) for _, item in flattened if isinstance(item, TextDisplay))
        > MAX_TEXT_LENGTH
    ):
        text = f"Components displayable text size exceeds maximum size of {MAX_TEXT_LENGTH}"
        yield path, "COMPONENT_DISPLAYABLE_TEXT_SIZE_EXCEEDED", text
    yield from _duplicate_id_problems(flattened)
    for item_path, component in flattened:
        yield from _problems(component, item_path)


def version_1_problems(
    components: Sequence[Component], path: Path = ("components",)
) -> Iterator[FormProblem]:
    """Yield an error for everything that requires the components v2 flag."""
    others = [
        index for index, component in enumerate(components) if not isinstance(component, ActionRow)
    ]
    for index in others:
        text = "Value must be one of (1). Other types need the flag IS_COMPONENTS_V2 (1 << 15)."
        yield (*path, index, "type"), "UNION_TYPE_CHOICES", text
    for item_path, component in walk_components(components, path):
        if isinstance(component, OverflowMenu) and not others:
            text = "An overflow menu needs the flag IS_COMPONENTS_V2 (1 << 15)."
            yield (*item_path, "type"), "UNION_TYPE_CHOICES", text
    if len(components) > MAX_ROWS and not others:
        yield path, "BASE_TYPE_MAX_LENGTH", f"Must be {MAX_ROWS} or fewer in length."


def interactive_problems(
    components: Sequence[Component], path: Path = ("components",)
) -> Iterator[FormProblem]:
    """Yield an error for each interactive component, for senders that cannot handle them."""
    for item_path, component in walk_components(components, path):
        if get_custom_id(component):
            text = "Only applications can send components that cause interactions."
            yield item_path, "COMPONENT_INTERACTIVE_NOT_ALLOWED", text


def modal_problems(modal: Modal, path: Path = ("data",)) -> Iterator[FormProblem]:
    """Yield the validation errors in a type-checked modal."""
    path = (*path, "components")
    yield from component_problems(modal.components, path)
    for item_path, component in walk_components(modal.components, path):
        if isinstance(component, SelectMenu) and component.disabled:
            text = "Components of a modal cannot be disabled."
            yield (*item_path, "disabled"), "COMPONENT_DISABLED_IN_MODAL", text
        elif isinstance(component, InputRow) and not component.components[0].label:
            yield (*item_path, "components", 0, "label"), *REQUIRED


def _duplicate_id_problems(flattened: Sequence[tuple[Path, Component]]) -> Iterator[FormProblem]:
    ids: set[int | None] = set()
    names: set[str | None] = set()
    for item_path, component in flattened:
        name = get_custom_id(component)
        if component.id and component.id in ids:
            yield (*item_path, "id"), "COMPONENT_ID_DUPLICATED", "Component id cannot be duplicated"
        if name and name in names:
            text = "Component custom id cannot be duplicated"
            yield (*item_path, "custom_id"), "COMPONENT_CUSTOM_ID_DUPLICATED", text
        ids.add(component.id)
        names.add(name)


def _problems(component: Component, path: Path) -> Iterator[FormProblem]:
    match component:
        case ActionRow(components=parts):
            if len(parts) > 1 and any(isinstance(part, SelectMenu) for part in parts):
                text = "The specified component exceeds the maximum width"
                yield (*path, "components", 1), "COMPONENT_LAYOUT_WIDTH_EXCEEDED", text
        case Button():
            yield from _button_problems(component, path)
        case MenuActionItem():
            yield from _menu_item_problems(component, path)
        case SelectMenu() | FileUpload() | RadioGroup() | CheckboxGroup():
            yield from _choice_problems(component, path)
        case TextInput():
            yield from _input_problems(component, path)
        case TextDisplay(content=content) if not content.strip():
            yield (*path, "content"), *REQUIRED
        case Thumbnail():
            yield from _url_problems(component.media.url, IMAGE_SCHEMES, (*path, "media", "url"))
        case FileDisplay():
            yield from _url_problems(component.file.url, IMAGE_SCHEMES, (*path, "file", "url"))
        case MediaGallery():
            for index, item in enumerate(component.items):
                item_path = (*path, "items", index, "media", "url")
                yield from _url_problems(item.media.url, IMAGE_SCHEMES, item_path)
        case _:
            pass


def _button_problems(button: Button, path: Path) -> Iterator[FormProblem]:
    needed = {ButtonStyle.LINK: "url", ButtonStyle.PREMIUM: "sku_id"}.get(button.style, "custom_id")
    for name in ("custom_id", "url", "sku_id"):
        if name == needed and not getattr(button, name):
            text = f"A button of style {button.style} needs a {name}."
            yield (*path, name), f"BUTTON_COMPONENT_{name.upper()}_REQUIRED", text
        elif name != needed and getattr(button, name):
            text = f"A button of style {button.style} cannot have a {name}."
            yield (*path, name), f"BUTTON_COMPONENT_{name.upper()}_NOT_ALLOWED", text
    has_emoji = button.emoji is not None and bool(button.emoji.id or button.emoji.name)
    if not (button.label or has_emoji or button.style == ButtonStyle.PREMIUM):
        yield (*path, "label"), *REQUIRED
    if button.url and needed == "url":
        yield from _url_problems(button.url, (*LINK_SCHEMES, "discord"), (*path, "url"))
    yield from _emoji_problems(button.emoji, path)


def _menu_item_problems(item: MenuActionItem, path: Path) -> Iterator[FormProblem]:
    is_link = item.style == MenuActionItemStyle.LINK
    needed, forbidden = ("url", "custom_id") if is_link else ("custom_id", "url")
    if not getattr(item, needed):
        yield (*path, needed), *REQUIRED
    if getattr(item, forbidden):
        text = f"A menu item of this style cannot have a {forbidden}."
        yield (*path, forbidden), "COMPONENT_VALIDATION_FAILED", text
    if is_link and item.url:
        yield from _url_problems(item.url, (*LINK_SCHEMES, "discord"), (*path, "url"))
    yield from _emoji_problems(item.emoji, path)


def _choice_problems(component: ChoiceComponent, path: Path) -> Iterator[FormProblem]:
    minimum, maximum = value_range(component)
    if minimum > maximum:
        text = f"int value should be less than or equal to {maximum}."
        yield (*path, "min_values"), "NUMBER_TYPE_MAX", text
    too_many = "COMPONENT_TOO_MANY_DEFAULT_VALUES", f"At most {maximum} can be selected by default."
    if isinstance(component, EntitySelect):
        kinds = SELECT_ENTITY_TYPES[type(component)]
        if len(component.default_values or ()) > maximum:
            yield (*path, "default_values"), *too_many
        for index, value in enumerate(component.default_values or ()):
            if value.type not in kinds:
                text = f"Value must be one of ({', '.join(map(repr, kinds))})."
                yield (*path, "default_values", index, "type"), "BASE_TYPE_CHOICES", text
    elif isinstance(component, StringSelect | RadioGroup | CheckboxGroup):
        options, path = component.options, (*path, "options")
        if len(options) < maximum:
            yield path, "BASE_TYPE_MIN_LENGTH", f"Must be {maximum} or more in length."
        if sum(bool(option.default) for option in options) > maximum:
            yield path, *too_many
        for index, option in enumerate(options):
            if any(other.value == option.value for other in options[:index]):
                text = "The specified option value is already used"
                yield (*path, index, "value"), "COMPONENT_OPTION_VALUE_DUPLICATED", text
            if isinstance(option, SelectOption):
                yield from _emoji_problems(option.emoji, (*path, index))


def _input_problems(field: TextInput, path: Path) -> Iterator[FormProblem]:
    maximum = field.max_length or MAX_TEXT_LENGTH
    if (field.min_length or 0) > maximum:
        text = f"int value should be less than or equal to {maximum}."
        yield (*path, "min_length"), "NUMBER_TYPE_MAX", text
    if len(field.value or "") > maximum:
        yield (*path, "value"), "BASE_TYPE_MAX_LENGTH", f"Must be {maximum} or fewer in length."


def _emoji_problems(emoji: ComponentEmoji | None, path: Path) -> Iterator[FormProblem]:
    """Accept any emoji ID, because bots hard-code IDs from other servers."""
    if emoji is not None and not emoji.id and emoji.name and normalize_emoji(emoji.name) is None:
        yield (*path, "emoji", "name"), "COMPONENT_INVALID_EMOJI", "Invalid emoji"


def _url_problems(url: str, schemes: tuple[str, ...], path: Path) -> Iterator[FormProblem]:
    if problem := url_problem(url, schemes):
        yield path, *problem
