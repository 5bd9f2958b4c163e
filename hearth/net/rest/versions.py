"""Translates between version 10 of the API and the older forms that Discord still accepts.

Operations know only version 10. The differences come from Discord's change log.
"""

import re
from collections.abc import Iterator
from math import ceil
from typing import Any, cast

import msgspec
from multidict import MultiMapping

from hearth.core.errors import INVALID_API_VERSION, ROUTE_NOT_FOUND, ApiError
from hearth.core.json_limits import MAX_TEXT_BYTES
from hearth.core.messages.models import MessageFlag
from hearth.core.operations import Operation
from hearth.core.serialization import (
    BYTE_ORDER_MARK,
    convert_request,
    decode,
    decode_untyped,
    encode,
)
from hearth.net.rest.responses import ApiResponse, format_headers, parse_headers
from hearth.runtime.dispatch import RequestContent

Json = dict[str, Any]

API_PATH = re.compile(r"/api(?:/v(\d+))?(/.*)$")
"""Captures the optional API version and the operation's path."""

MAX_AUDIT_REASON_LENGTH = 512

CURRENT_VERSION = 10

UNVERSIONED = 0
"""Accepts the requests of version 6, Discord's default. Responses keep the current types."""

_VERSIONS = {None: UNVERSIONED} | {str(version): version for version in range(6, 11)}

_OLD_ROUTES = [
    (last_version, re.compile(old + "/?"), new)
    for last_version, old, new in (
        (
            7,
            r"(\w+) /(?:guilds|servers)/(\d+)/(?:embed|widget)(\.json|\.png|)",
            r"\1 /guilds/\2/widget\3",
        ),
        (7, r"(POST /channels/\d+/messages)/bulk_delete", r"\1/bulk-delete"),
        (7, r"(\w+) /invite/([\w-]+)", r"\1 /invites/\2"),
        (8, r"POST (/channels/\d+/messages/\d+)/suppress-embeds", r"PATCH \1"),
        (9, r"(GET /channels/\d+)/threads/active", r"\1"),
    )
]

_OLD_IN_EVERY_VERSION = frozenset({"ban_user_from_guild", "prune_guild"})
"""Current libraries still send a ban's fields in the query, and a prune's reason in the body."""

_RENAMED_FIELDS = {
    "delete-message-days": "delete_message_days",
    "target_user": "target_user_id",
    "target_user_type": "target_type",
}
_QUERY_FIELDS = frozenset(
    {"delete_message_days", "delete_message_seconds", "days", "compute_prune_count"}
)
_PERMISSION_FIELDS = ("permissions", "allow", "deny")
_OVERWRITE_TYPES = ("role", "member")
_MAX_INT32 = (1 << 31) - 1

_OLD_REQUEST = re.compile(rb'(?:embed|reason|suppress|role|member|_new|-days|_user|_user_type)"')
_CHANGED_RESPONSE = re.compile(rb'"(?:permissions|allow|audit_log_entries)"')
"""These two let most bodies pass without being decoded twice."""


def split_version(full_path: str) -> tuple[int, str]:
    """Return the API version and the path after it. Raise `ApiError` for an unsupported version."""
    match = API_PATH.match(full_path)
    if match is None:
        raise ApiError(ROUTE_NOT_FOUND)
    if match[1] not in _VERSIONS:
        raise ApiError(INVALID_API_VERSION)
    return _VERSIONS[match[1]], match[2]


def upgrade_route(version: int, method: str, path: str) -> tuple[str, str]:
    """Return the current method and path of a route."""
    for last_version, old, new in _OLD_ROUTES:
        if version <= last_version and (match := old.fullmatch(f"{method} {path}")):
            method, path = match.expand(new).split(" ")
    return method, path


def accepts_old_fields(version: int, operation: Operation) -> bool:
    """Return whether a route's requests need a `LegacyDecoder`."""
    is_old = version < CURRENT_VERSION or operation.name in _OLD_IN_EVERY_VERSION
    return is_old and operation.method != "GET"


class LegacyDecoder:
    """Decodes one request that may have old fields, and puts its audit log reason in `content`."""

    def __init__(
        self, operation: Operation, query: MultiMapping[str], content: RequestContent
    ) -> None:
        self._content = content
        self._set_reason(query.get("reason", ""))
        self._from_query: Json = {}
        if operation.name in _OLD_IN_EVERY_VERSION:
            renamed = {_RENAMED_FIELDS.get(name, name): text for name, text in query.items()}
            self._from_query = {name: renamed[name] for name in _QUERY_FIELDS if renamed.get(name)}
            if roles := query.getall("include_roles", None):
                self._from_query["include_roles"] = ",".join(roles)

    def decode(self, form: Any, raw: bytes) -> Any:
        """Decode a JSON body as `serialization.decode` does."""
        # A search through megabytes would hold the GIL for too long.
        may_be_old = self._from_query or len(raw) > MAX_TEXT_BYTES or _OLD_REQUEST.search(raw)
        if getattr(form, "is_strict", False) or not may_be_old:
            return decode(form, raw)
        body = decode_untyped(raw.removeprefix(BYTE_ORDER_MARK))
        if isinstance(body, dict):  # A list has no old fields.
            body = self._from_query | cast("Json", body)
            self._upgrade(body, getattr(form, "__struct_encode_fields__", ()))
        return convert_request(form, body)

    def _set_reason(self, reason: str) -> None:
        text = reason.strip()[:MAX_AUDIT_REASON_LENGTH].encode(errors="replace").decode()
        self._content.reason = self._content.reason or text or None

    def _upgrade(self, body: Json, fields: tuple[str, ...]) -> None:
        if "reason" not in fields and isinstance(reason := body.get("reason"), str):
            self._set_reason(reason)
        for old, new in _RENAMED_FIELDS.items():
            if old in body and new in fields:
                body.setdefault(new, body[old])
        if "embeds" in fields:
            if "embed" in body and not body.get("embeds"):
                body["embeds"] = [] if body["embed"] in (None, {}) else [body["embed"]]
            if isinstance(suppress := body.get("suppress"), bool):
                body.setdefault("flags", MessageFlag.SUPPRESS_EMBEDS * suppress)
        if {"permissions", "allow", "permission_overwrites", "channels"}.isdisjoint(fields):
            return
        for item in _objects(body):
            if item.get("type") in _OVERWRITE_TYPES and (item is not body or "allow" in fields):
                item["type"] = _OVERWRITE_TYPES.index(item["type"])
            for name in _PERMISSION_FIELDS:
                # A client that edits a fetched object may send its stale `*_new` back.
                wide, narrow = item.get(f"{name}_new"), item.get(name)
                if wide is not None and (narrow is None or _same_low_bits(wide, narrow)):
                    item[name] = wide


def _same_low_bits(wide: object, narrow: object) -> bool:
    try:
        return int(str(wide)) & _MAX_INT32 == int(str(narrow))
    except ValueError:
        return False


def downgrade_response(version: int, body: bytes) -> bytes:
    """Return a JSON response in the form of a version before 8."""
    if not _CHANGED_RESPONSE.search(body):
        return body
    value = msgspec.json.decode(body)
    for item in _objects(value):
        for name in _PERMISSION_FIELDS:
            if "id" in item and _is_bitfield(item.get(name)):
                item[f"{name}_new"] = item[name]
        if version != UNVERSIONED:
            _use_old_types(item)
    return encode(value)


def _use_old_types(item: Json) -> None:
    names = [name for name in _PERMISSION_FIELDS if f"{name}_new" in item]
    if item.get("key") in _PERMISSION_FIELDS:  # A change in the audit log.
        names = [name for name in ("old_value", "new_value") if _is_bitfield(item.get(name))]
    for name in names:
        # Only the guild list is cut to 31 bits. Saving a cut overwrite would lift newer denials.
        item[name] = int(item[name]) & _MAX_INT32 if "owner" in item else int(item[name])
    if item.get("type") in ((0, 1) if "allow" in item else ("0", "1")):
        item["type"] = _OVERWRITE_TYPES[int(item["type"])]
    if "widget_enabled" in item:
        item["embed_enabled"] = item["widget_enabled"]
        item["embed_channel_id"] = item.get("widget_channel_id")


def downgrade_error(path: str, response: ApiResponse) -> ApiResponse:
    """Give a 429 its delay in milliseconds in versions 6 and 7.

    Webhooks keep seconds, which Hearth has always sent for their old URLs.
    """
    if response.status == 429 and re.match(r"/api/v[67]/(?!webhooks/)", path):
        body = msgspec.json.decode(response.body)
        wait_ms = body["retry_after"] = ceil(body["retry_after"] * 1000)
        headers = parse_headers(response.header_lines) | {"Retry-After": str(wait_ms)}
        return ApiResponse(429, encode(body), format_headers(headers))
    return response


def channel_threads(guild_threads: Json, channel_id: str) -> Json:
    """Narrow a guild's active threads to one channel, for the route that version 10 removed."""
    threads = [item for item in guild_threads["threads"] if item["parent_id"] == channel_id]
    ids = {thread["id"] for thread in threads}
    members = [member for member in guild_threads["members"] if member["id"] in ids]
    return {"threads": threads, "members": members, "has_more": False}


def _is_bitfield(value: object) -> bool:
    return isinstance(value, str) and value.isdecimal() and len(value) <= 20


def _objects(value: object) -> Iterator[Json]:
    """Yield every object in decoded JSON."""
    pending = [value]
    while pending:
        item = pending.pop()
        if isinstance(item, list):
            pending += cast("list[object]", item)
        elif isinstance(item, dict):
            fields = cast("Json", item)
            yield fields
            pending += fields.values()
