"""Enforces timeouts, holds, verification levels, blocks and DM privacy on every operation.

A sanctioned caller may read, and call the operations named here. Everything else in the guild or DM
is rejected, so a new operation needs no check of its own. Kicked and banned users never get this
far, because scopes admit only members. Disabled accounts have no valid token.

An encrypted conversation restricts all of its members in the same way.
"""

from typing import Any

from msgspec import UNSET
from msgspec.structs import asdict

from hearth.core.e2ee.allowlist import require_allowed
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    MISSING_PERMISSIONS,
    VERIFICATION_TOO_HIGH,
    ApiError,
    ErrorSpec,
)
from hearth.core.guilds.members import Hold, Member
from hearth.core.operations import Operation
from hearth.core.permissions import P, may_answer
from hearth.runtime.moderation.dm_gate import dm_error
from hearth.runtime.moderation.paused import WEBHOOK_PAUSED_REASON, is_webhook_paused
from hearth.runtime.moderation.read_only import sanction_error
from hearth.runtime.scopes import ChannelScope, GuildScope

ALWAYS_ALLOWED = frozenset(
    {
        # Reads that are not GET requests
        "list_calendar_entries",
        "read_to_forward",
        "request_call_connect",
        "request_channel_info",
        "request_channel_statuses",
        "request_guild_members",
        "request_last_messages",
        "request_soundboard_sounds",
        "show_mentions",
        "show_saved",
        "subscribe_guild",
        "subscribe_guilds",
        # Read state and the caller's own records
        "ack_guild",
        "ack_message",
        "ack_pins",
        "check_read_mark",
        "delete_ack",
        "mark_cases_seen",
        "note_refused_answer",
        # Deleting one's own content
        "delete_message",
        "delete_my_join_request",
        "delete_my_message_reaction",
        # Contacting moderators
        "appeal_ban",
        "contact_moderators",
        "report_member",
        "report_message",
        "submit_join_request",
        # Leaving
        "leave_guild",
        "leave_scheduled_event",
        "leave_thread",
        "stop_ringing",
        # Joining, which changes nothing for a member
        "accept_invite",
        "join_listed_guild",
    }
)

_RETAINED_PERMISSIONS = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY | P.CHANGE_NICKNAME


async def enforce_sanctions(scope: GuildScope, operation: Operation, body: Any = None) -> None:
    """Raise `ApiError` if a sanction keeps the caller from this operation."""
    runtime, snapshot, caller, name = scope.runtime, scope.snapshot, scope.caller, operation.name
    if caller.kind == "webhook":
        webhook = snapshot.webhooks[caller.user_id]
        reader_id = webhook.independent_reader(scope.token_reader_id)
        if await is_webhook_paused(runtime, snapshot, webhook, reader_id):
            raise ApiError(MISSING_PERMISSIONS, {"reason": WEBHOOK_PAUSED_REASON})
        return
    # Interaction tokens are signed, so disabling an account cannot revoke them.
    if scope.token_in_path and await runtime.sanctions.is_suspended(caller.user_id):
        raise ApiError(ACCOUNT_DISABLED)
    member = snapshot.members.get(caller.user_id)
    if member is None or operation.method == "GET":
        return
    if snapshot.guild is None:
        if name not in ALWAYS_ALLOWED and (error := await dm_error(scope, member.user_id, name)):
            raise error
        if snapshot.channels[scope.aggregate.id].roster is not None:
            require_allowed(name, body)
    elif error := await sanction_error(runtime, snapshot, member):
        if name not in ALWAYS_ALLOWED and not _is_harmless(scope, member, error.error, name, body):
            raise error
        scope.restrict(_RETAINED_PERMISSIONS)


def _is_harmless(scope: GuildScope, member: Member, error: ErrorSpec, name: str, body: Any) -> bool:
    """Return whether this use of an otherwise rejected operation is allowed."""
    is_self = scope.params.get("user_id", member.user_id) == member.user_id
    match name:
        case "request_voice_state":  # Hanging up, or muting oneself.
            state = scope.snapshot.voice_states.get(member.user_id)
            return body.channel_id in (None, state and state.channel_id)
        case "create_message" if body is None:  # The check before an upload.
            return False
        case "create_message" | "trigger_typing_indicator" if isinstance(scope, ChannelScope):
            return may_answer(scope.snapshot, member.user_id, scope.channel)
        case "delete_thread_member":
            return is_self
        case "update_my_guild_member" | "update_my_nick" | "update_guild_member" if body:
            fields = {key: value for key, value in asdict(body).items() if value is not UNSET}
            if member.holds == Hold.AUTOMOD:
                fields.pop("nick", None)  # Changing the nickname lifts this hold.
            only_clears = fields.keys() <= {"avatar", "banner", "bio"} and not any(fields.values())
            return is_self and only_clears
        case "put_onboarding_responses" | "claim_imported_author":  # Onboarding steps.
            return error is VERIFICATION_TOO_HIGH
        case _:
            return False
