"""File names and JSON of an exported guild. See `docs/reference/export-format.md`."""

from typing import Any, cast

from msgspec import Struct, to_builtins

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
    return _stringify_ids(to_builtins(value), as_text=False)


def _stringify_ids(value: object, *, as_text: bool) -> Any:
    if isinstance(value, dict):
        return {
            key: item
            if key in _VERBATIM_FIELDS
            else _stringify_ids(
                item, as_text=key in _STRING_NUMBER_FIELDS or str(key).endswith("_id")
            )
            for key, item in cast("Json", value).items()
        }
    if isinstance(value, list):
        return [_stringify_ids(item, as_text=as_text) for item in cast("list[object]", value)]
    return str(value) if as_text and value is not None else value
