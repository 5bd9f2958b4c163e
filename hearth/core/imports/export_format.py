"""The names and the JSON of an exported community. `docs/export.md` describes the format."""

from typing import Any, cast

from msgspec import Struct, to_builtins

from hearth.core.imports.fitting import Json

FORMAT = "hearth-community"

VERSION = 1
"""The version of the format. New fields and files keep it, because readers ignore them."""

MANIFEST, GUILD = "manifest.json", "guild.json"
THREADS, MEMBERS, BANS = "threads.jsonl", "members.jsonl", "bans.jsonl"
FILES, SETTINGS = "files/", "settings/"
MISSING = "missing_files.txt"

_NUMBERS_AS_TEXT = frozenset(
    {"id", "permissions", "allow", "deny", "roles", "mention_roles", "applied_tags", "member_ids"}
)
"""Fields whose numbers can exceed 53 bits, beside those that end in `_id`."""

_AS_IN_THE_API = frozenset({"embeds", "components", "poll", "message_snapshots"})


class Manifest(Struct, kw_only=True):
    """The first file of an export."""

    format: str
    version: int
    exported_at: str = ""
    program: str = ""


def messages_file(channel_id: int) -> str:
    """Return the name of the file with the messages of a channel or thread."""
    return f"messages/{channel_id}.jsonl"


def written(value: Struct) -> Json:
    """Return a foreign object as JSON. IDs and permissions are texts, as in the API."""
    return _quoted(to_builtins(value), as_text=False)


def _quoted(value: object, *, as_text: bool) -> Any:
    if isinstance(value, dict):
        return {
            key: each
            if key in _AS_IN_THE_API
            else _quoted(each, as_text=key in _NUMBERS_AS_TEXT or str(key).endswith("_id"))
            for key, each in cast("Json", value).items()
        }
    if isinstance(value, list):
        return [_quoted(each, as_text=as_text) for each in cast("list[object]", value)]
    return str(value) if as_text and value is not None else value
