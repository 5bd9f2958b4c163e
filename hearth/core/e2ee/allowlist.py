"""Decides which requests may write to an encrypted conversation.

A new operation, or a new field of one that stores text, is refused until it is listed here.
"""

from collections.abc import Iterator
from typing import cast

from msgspec import Struct
from msgspec.structs import asdict

from hearth.core.e2ee.ciphertext import is_opaque_name
from hearth.core.errors import ENCRYPTED_ONLY, KEYS_CHANGED, ApiError, form_errors

WITHOUT_TEXT = frozenset(
    {
        # Reads that are not GET requests, and read state
        "ack_message",
        "ack_pins",
        "check_read_mark",
        "delete_ack",
        "show_mentions",
        "show_saved",
        "summarize_missed",
        # Messages
        "create_pin",
        "delete_message",
        "delete_pin",
        "deprecated_create_pin",
        "deprecated_delete_pin",
        "trigger_typing_indicator",
        # Reactions, which the server sees, and polls from before the encryption
        "add_my_message_reaction",
        "create_poll_vote",
        "delete_my_message_reaction",
        "poll_expire",
        # Leaving
        "delete_channel",
        "delete_group_dm_user",
        # Calls
        "request_call_connect",
        "request_call_state",
        "ring_call",
        "send_soundboard_sound",
        "stop_ringing",
        "update_call",
    }
)
"""Operations that pass with any body, because they store nobody's words."""

_KEPT_FILES = "attachments attachments.id"
_FILES = f"{_KEPT_FILES} attachments.uploaded_filename"
_SEALED = "ciphertext roster"
_PING = "allowed_mentions allowed_mentions.parse allowed_mentions.replied_user"
# A forward has a `message_reference.type`.
_REPLY = (
    "message_reference message_reference.message_id message_reference.channel_id"
    " message_reference.fail_if_not_exists"
)
_RETRY = "nonce enforce_nonce first_attempt_ms written_after_id"
_CONSENT = "archive_consent bridge_consent"

FIELDS_WITH_CIPHERTEXT = {
    "create_message": (
        f"{_SEALED} {_FILES} {_PING} {_REPLY} {_RETRY} {_CONSENT} sticker_ids flags last_read_id"
    ),
    "update_message": f"{_SEALED} {_FILES} {_PING} {_CONSENT} sticker_ids flags",
    "check_scheduled": (
        f"{_SEALED} {_FILES} {_RETRY} {_CONSENT} sticker_ids channel_id scheduled_at reply_to ping"
    ),
}

FIELDS_WITHOUT_CIPHERTEXT = {
    "update_message": f"{_KEPT_FILES} {_CONSENT} flags",
    "create_attachments": "files files.id files.file_size",
    "create_roster": "roster",
    "add_group_dm_user": "roster",
    "update_channel": f"{_CONSENT} name icon owner",
    "report_message": "category comment signed",
}


def require_allowed(operation_name: str, body: object) -> None:
    """Raise unless an encrypted conversation accepts this request."""
    if operation_name in WITHOUT_TEXT:
        return
    if body is None and operation_name in FIELDS_WITH_CIPHERTEXT:
        raise ApiError(ENCRYPTED_ONLY)  # The check before a file that comes with its message.
    is_sealed = bool(getattr(body, "ciphertext", None))
    if operation_name == "post_scheduled" and is_sealed:
        return  # Its fields have passed as `check_scheduled`.
    table = FIELDS_WITH_CIPHERTEXT if is_sealed else FIELDS_WITHOUT_CIPHERTEXT
    if operation_name not in table:
        # The client may have yet to learn that it has to encrypt.
        is_outdated = operation_name in FIELDS_WITH_CIPHERTEXT
        raise ApiError(KEYS_CHANGED if is_outdated else ENCRYPTED_ONLY)
    refused = set(_list_used_fields(body)).difference(table[operation_name].split())
    if refused:
        text = "An encrypted conversation doesn't accept this field."
        problems = [
            (tuple(path.split(".")), "ENCRYPTED_ONLY", text) for path in _outermost(refused)
        ]
        raise ApiError(ENCRYPTED_ONLY, {"errors": form_errors(*problems)})


def _outermost(paths: set[str]) -> list[str]:
    return sorted(path for path in paths if path.rpartition(".")[0] not in paths)


def _list_used_fields(value: object, prefix: str = "") -> Iterator[str]:
    """Yield the dotted path of each field that isn't empty, false or null.

    An encrypted file's random name counts as empty.
    """
    if isinstance(value, list):
        for item in cast("list[object]", value):
            yield from _list_used_fields(item, prefix)
    elif isinstance(value, Struct):
        for name, field in asdict(value).items():
            if name == "filename" and field and is_opaque_name(field):
                continue
            if field:
                yield prefix + name
                yield from _list_used_fields(field, f"{prefix}{name}.")
