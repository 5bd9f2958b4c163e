"""File names and JSON of an exported guild. See `docs/reference/export-format.md`."""

from collections.abc import Sequence
from functools import lru_cache

from msgspec import Struct, to_builtins
from msgspec.json import Encoder

from hearth.core.imports.sanitize import Json

FORMAT = "hearth-community"

VERSION = 1
"""The format version. Adding fields or files does not change it, because readers ignore them."""

MANIFEST, GUILD = "manifest.json", "guild.json"
THREADS, MEMBERS, BANS = "threads.jsonl", "members.jsonl", "bans.jsonl"
FILES, SETTINGS = "files/", "settings/"
MISSING = "missing_files.txt"

_STRING_NUMBER_FIELDS = frozenset(
    {"id", "permissions", "allow", "deny", "roles", "mention_roles", "applied_tags", "member_ids"}
)
"""Fields whose numbers can exceed 53 bits, besides those that end in `_id`."""

_VERBATIM_FIELDS = frozenset({"embeds", "components", "poll", "message_snapshots"})

_encode_lines = Encoder().encode_lines


class GuildExportManifest(Struct, kw_only=True):
    """The first file of an export."""

    format: str
    version: int
    exported_at: str = ""
    program: str = ""


def messages_file(channel_id: int) -> str:
    """Return the name of the file with the messages of a channel or thread."""
    return f"messages/{channel_id}.jsonl"


def to_export_json(value: Struct) -> Json:
    """Convert a foreign object to JSON. IDs and permissions are strings, as in the API."""
    fields = to_builtins(value)
    _stringify_ids(fields)
    return fields


def to_export_lines(values: Sequence[Struct]) -> bytes:
    """Return foreign objects as JSON Lines, each as `to_export_json` converts it."""
    objects = to_builtins(values)
    for fields in objects:
        _stringify_ids(fields)
    return _encode_lines(objects)


def _stringify_ids(fields: Json) -> None:
    for key, value in fields.items():
        kind = type(value)  # pyright: ignore[reportUnknownVariableType]
        if kind is str:
            continue
        if kind is int:
            if _holds_ids(key):
                fields[key] = str(value)
        elif kind is dict and key not in _VERBATIM_FIELDS:
            _stringify_ids(value)
        elif kind is list and key not in _VERBATIM_FIELDS:
            if value and type(value[0]) is dict:
                for item in value:
                    _stringify_ids(item)
            elif _holds_ids(key):
                fields[key] = [*map(str, value)]


@lru_cache(256)
def _holds_ids(key: object) -> bool:
    return key in _STRING_NUMBER_FIELDS or str(key).endswith("_id")
