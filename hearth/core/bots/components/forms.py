"""Components and modals as bots send them. The `type` key selects the Struct."""

from enum import IntEnum
from typing import Annotated, Any, Literal

from msgspec import Meta, Struct

from hearth.core.bots.file_types import normalize_file_types
from hearth.core.guilds.roles import Color
from hearth.core.serialization import Snowflake

MAX_COMPONENTS = 40
"""Maximum number of components of a version 2 message, nested ones included."""

MAX_TEXT_LENGTH = 4000
"""Maximum length of a text input, and of all text in a message combined."""

MAX_VALUES = 25
"""Maximum number of options of a select, and maximum values that a member chooses."""

Path = tuple[str | int, ...]

CustomId = Annotated[str, Meta(min_length=1, max_length=100)]
ShortText = Annotated[str, Meta(max_length=100)]
Title = Annotated[str, Meta(min_length=1, max_length=45)]
Int64 = Annotated[int, Meta(ge=-(1 << 63), le=(1 << 63) - 1)]
AltText = Annotated[str, Meta(max_length=1024)]


class ComponentType(IntEnum):
    """Values of a component's `type`."""

    ACTION_ROW = 1
    BUTTON = 2
    STRING_SELECT = 3
    TEXT_INPUT = 4
    USER_SELECT = 5
    ROLE_SELECT = 6
    MENTIONABLE_SELECT = 7
    CHANNEL_SELECT = 8
    SECTION = 9
    TEXT_DISPLAY = 10
    THUMBNAIL = 11
    MEDIA_GALLERY = 12
    FILE = 13
    SEPARATOR = 14
    CONTAINER = 17
    LABEL = 18
    FILE_UPLOAD = 19
    RADIO_GROUP = 21
    CHECKBOX_GROUP = 22
    CHECKBOX = 23
    COLLAPSIBLE = 24
    OVERFLOW_MENU = 25
    MENU_ACTION_ITEM = 26
    COLOR_PICKER = 28


class ButtonStyle(IntEnum):
    """Values of a button's `style`. Links and purchases send no interaction."""

    PRIMARY = 1
    SECONDARY = 2
    SUCCESS = 3
    DANGER = 4
    LINK = 5
    PREMIUM = 6


class MenuActionItemStyle(IntEnum):
    """Values of a menu action item's `style`. A link sends no interaction."""

    DEFAULT = 1
    DANGER = 2
    LINK = 3


class ThumbnailSize(IntEnum):
    """Values of a thumbnail's `size`. A responsive one is a size smaller on phones."""

    LARGE_RESPONSIVE = 0
    LARGE = 1
    MEDIUM_RESPONSIVE = 2
    MEDIUM = 3
    SMALL = 4


class Component(Struct, kw_only=True, tag_field="type"):
    """Any component. If `id` is missing or 0, the server chooses a number."""

    id: Annotated[int, Meta(ge=0, le=(1 << 31) - 1)] | None = None


class ComponentEmoji(Struct, kw_only=True):
    """A custom emoji by its ID, or a Unicode emoji as its name."""

    id: Snowflake | None = None
    name: Annotated[str, Meta(max_length=32)] | None = None
    animated: bool | None = None


class Button(Component, kw_only=True, tag=2):
    """A button. A link has a `url`, a purchase has a `sku_id`, all others have a `custom_id`."""

    style: ButtonStyle
    custom_id: ShortText | None = None
    label: Annotated[str, Meta(max_length=80)] | None = None
    emoji: ComponentEmoji | None = None
    url: Annotated[str, Meta(max_length=512)] | None = None
    sku_id: Snowflake | None = None
    disabled: bool | None = None


# Overflow menus


class MenuActionItem(Component, kw_only=True, tag=26):
    """An item of an overflow menu. A link has a `url`, and all others have a `custom_id`."""

    label: CustomId
    style: MenuActionItemStyle | None = None
    description: ShortText | None = None
    emoji: ComponentEmoji | None = None
    custom_id: ShortText | None = None
    url: Annotated[str, Meta(max_length=512)] | None = None
    disabled: bool | None = None


class OverflowMenuGroup(Struct, kw_only=True):
    """Items that an overflow menu shows together."""

    components: Annotated[list[MenuActionItem], Meta(min_length=1, max_length=MAX_COMPONENTS)]
    label: ShortText | None = None


class OverflowMenu(Component, kw_only=True, tag=25):
    """A button that opens a menu of actions. It needs the components v2 flag."""

    groups: Annotated[list[OverflowMenuGroup], Meta(min_length=1, max_length=MAX_COMPONENTS)]


# Selects


class SelectMenu(Component, kw_only=True):
    """Fields common to all select menus. `required` applies only in modals."""

    custom_id: CustomId
    placeholder: Annotated[str, Meta(max_length=150)] | None = None
    min_values: Annotated[int, Meta(ge=0, le=MAX_VALUES)] | None = None
    max_values: Annotated[int, Meta(ge=1, le=MAX_VALUES)] | None = None
    disabled: bool | None = None
    required: bool | None = None


class GroupOption(Struct, kw_only=True):
    """A radio group or checkbox group option. Numbers are converted to strings."""

    label: CustomId | Int64
    value: CustomId | Int64
    description: ShortText | None = None
    default: bool | None = None

    def __post_init__(self) -> None:
        # Bots put IDs and page numbers here, as the menus of Red-DiscordBot do.
        self.label, self.value = str(self.label), str(self.value)


class SelectOption(GroupOption, kw_only=True):
    """An option of a string select."""

    emoji: ComponentEmoji | None = None


class StringSelect(SelectMenu, kw_only=True, tag=3):
    """A select with the bot's own options."""

    options: Annotated[list[SelectOption], Meta(min_length=1, max_length=MAX_VALUES)]


class DefaultValue(Struct, kw_only=True):
    """A preselected user, role or channel."""

    id: Snowflake
    type: Literal["user", "role", "channel"]


class EntitySelect(SelectMenu, kw_only=True):
    """Fields of the selects whose options are users, roles or channels."""

    default_values: Annotated[list[DefaultValue], Meta(max_length=MAX_VALUES)] | None = None


class UserSelect(EntitySelect, kw_only=True, tag=5):
    """A user select menu."""


class RoleSelect(EntitySelect, kw_only=True, tag=6):
    """A role select menu."""


class MentionableSelect(EntitySelect, kw_only=True, tag=7):
    """A select menu for users and roles."""


class ChannelSelect(EntitySelect, kw_only=True, tag=8):
    """A channel select menu, optionally limited to `channel_types`."""

    channel_types: (
        Annotated[list[Annotated[int, Meta(ge=0, le=255)]], Meta(max_length=MAX_VALUES)] | None
    ) = None


AnySelect = StringSelect | UserSelect | RoleSelect | MentionableSelect | ChannelSelect

SELECT_ENTITY_TYPES: dict[type[EntitySelect], tuple[str, ...]] = {
    UserSelect: ("user",),
    RoleSelect: ("role",),
    MentionableSelect: ("user", "role"),
    ChannelSelect: ("channel",),
}
"""The entity types that each select menu offers."""


class ActionRow(Component, kw_only=True, tag=1):
    """A row of up to five buttons and overflow menus, or of one select."""

    components: Annotated[list[Button | OverflowMenu | AnySelect], Meta(min_length=1, max_length=5)]


# Version 2


class TextDisplay(Component, kw_only=True, tag=10):
    """Markdown text."""

    content: Annotated[str, Meta(min_length=1, max_length=MAX_TEXT_LENGTH)]


class UnfurledMedia(Struct, kw_only=True):
    """A URL, or a message attachment as `attachment://NAME`."""

    url: Annotated[str, Meta(max_length=2048)]


class Thumbnail(Component, kw_only=True, tag=11):
    """A small image next to a section's text."""

    media: UnfurledMedia
    description: AltText | None = None
    spoiler: bool | None = None
    size: ThumbnailSize | None = None


class SectionComponent(Component, kw_only=True, tag=9):
    """Up to three text displays next to a button, overflow menu or thumbnail."""

    components: Annotated[list[TextDisplay], Meta(min_length=1, max_length=3)]
    accessory: Button | OverflowMenu | Thumbnail


class GalleryItem(Struct, kw_only=True):
    """An image or video of a gallery."""

    media: UnfurledMedia
    description: AltText | None = None
    spoiler: bool | None = None


class MediaGallery(Component, kw_only=True, tag=12):
    """Up to ten images and videos."""

    items: Annotated[list[GalleryItem], Meta(min_length=1, max_length=10)]


class FileDisplay(Component, kw_only=True, tag=13):
    """A downloadable message attachment."""

    file: UnfurledMedia
    spoiler: bool | None = None


class Separator(Component, kw_only=True, tag=14):
    """Space between components, small (1) or large (2), with a line unless `divider` is false."""

    spacing: Literal[1, 2] | None = None
    divider: bool | None = None


Block = ActionRow | SectionComponent | TextDisplay | MediaGallery | FileDisplay | Separator
"""Components that fill a line of a message, a container or a collapsible item."""


class CollapsibleItem(Struct, kw_only=True):
    """Components that each reader shows or hides. `label` and `description` are plain text."""

    label: CustomId
    components: Annotated[list[Block], Meta(min_length=1, max_length=MAX_COMPONENTS)]
    description: ShortText | None = None
    expanded: bool | None = None


class Collapsible(Component, kw_only=True, tag=24):
    """Up to ten items that readers expand. The items don't count as components."""

    items: Annotated[list[CollapsibleItem], Meta(min_length=1, max_length=10)]


ContainerChild = Block | Collapsible


class Container(Component, kw_only=True, tag=17):
    """A box around other components."""

    components: Annotated[list[ContainerChild], Meta(min_length=1, max_length=MAX_COMPONENTS)]
    accent_color: Color | None = None
    spoiler: bool | None = None


Components = Annotated[list[ContainerChild | Container], Meta(max_length=MAX_COMPONENTS)]
"""The `components` field of a message."""


# Modals


class TextInput(Component, kw_only=True, tag=4):
    """A field for one line (style 1) or for paragraphs (style 2)."""

    custom_id: CustomId
    style: Literal[1, 2]
    label: Annotated[str, Meta(max_length=45)] | None = None
    value: Annotated[str, Meta(max_length=MAX_TEXT_LENGTH)] | None = None
    placeholder: ShortText | None = None
    required: bool | None = None
    min_length: Annotated[int, Meta(ge=0, le=MAX_TEXT_LENGTH)] | None = None
    max_length: Annotated[int, Meta(ge=1, le=MAX_TEXT_LENGTH)] | None = None


class FileUpload(Component, kw_only=True, tag=19):
    """A field for up to ten files."""

    custom_id: CustomId
    min_values: Annotated[int, Meta(ge=0, le=10)] | None = None
    max_values: Annotated[int, Meta(ge=1, le=10)] | None = None
    required: bool | None = None
    file_types: Any = None
    """A list of `image`, `video`, `audio` and extensions such as `.pdf`. Others are ignored."""

    def __post_init__(self) -> None:
        self.file_types = normalize_file_types(self.file_types)


class RadioGroup(Component, kw_only=True, tag=21):
    """A single-choice group of options."""

    custom_id: CustomId
    options: Annotated[list[GroupOption], Meta(min_length=2, max_length=10)]
    required: bool | None = None


class CheckboxGroup(Component, kw_only=True, tag=22):
    """A multiple-choice group of options."""

    custom_id: CustomId
    options: Annotated[list[GroupOption], Meta(min_length=1, max_length=10)]
    min_values: Annotated[int, Meta(ge=0, le=10)] | None = None
    max_values: Annotated[int, Meta(ge=1, le=10)] | None = None
    required: bool | None = None


class Checkbox(Component, kw_only=True, tag=23):
    """A single checkbox."""

    custom_id: CustomId
    default: bool | None = None


class ColorPicker(Component, kw_only=True, tag=28):
    """A field for a color, as an RGB integer."""

    custom_id: CustomId
    required: bool | None = None
    default: Color | None = None


ChoiceComponent = SelectMenu | FileUpload | RadioGroup | CheckboxGroup
"""Components that take a number of values."""

Input = TextInput | AnySelect | FileUpload | RadioGroup | CheckboxGroup | Checkbox | ColorPicker


class LabelComponent(Component, kw_only=True, tag=18):
    """A modal input with its label."""

    label: Title
    component: Input
    description: ShortText | None = None


class InputRow(Component, kw_only=True, tag=1):
    """The older form of a label: a row around one text input."""

    components: Annotated[list[TextInput], Meta(min_length=1, max_length=1)]


class Modal(Struct, kw_only=True):
    """A form that a bot opens: the `data` of callback type 9."""

    custom_id: CustomId
    title: Title
    components: Annotated[
        list[InputRow | LabelComponent | TextDisplay], Meta(min_length=1, max_length=5)
    ]


def get_component_type(component: Component) -> ComponentType:
    """Return the `type` of a component."""
    return ComponentType(component.__struct_config__.tag)


def get_custom_id(component: Component) -> str | None:
    """Return a component's `custom_id`. Only interactive components have one."""
    return getattr(component, "custom_id", None) or None


def value_range(component: ChoiceComponent) -> tuple[int, int]:
    """Return the minimum and the maximum number of values, with Discord's defaults."""
    if isinstance(component, RadioGroup):
        return 1, 1
    maximum = len(component.options) if isinstance(component, CheckboxGroup) else 1
    minimum = 1 if component.min_values is None else component.min_values
    return minimum, component.max_values or maximum
