"""Enforces timeouts, holds, verification levels and blocks on every operation.

A sanctioned caller may read, and call the operations named here. Everything else in the guild or DM
is rejected, so a new operation needs no check of its own. Kicked and banned users never get this
far, because scopes admit only members. Disabled accounts have no valid token.
"""

from typing import Any

from msgspec import UNSET
from msgspec.structs import asdict

from hearth.core.errors import (
    ACCOUNT_DISABLED,
    CANNOT_MESSAGE_USER,
    MISSING_PERMISSIONS,
    REACTION_BLOCKED,
    VERIFICATION_TOO_HIGH,
    ApiError,
    ErrorSpec,
)
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import Operation
from hearth.core.permissions import P, is_read_only, read_only_reason
from hearth.core.users.relationships import RelationshipType
from hearth.runtime.moderation.paused import is_silenced, is_webhook_paused
from hearth.runtime.moderation.verification import unmet_requirement
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

ALWAYS_ALLOWED = frozenset(
    {
        # Reads that are not GET requests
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
        "delete_ack",
        "mark_cases_seen",
        "note_refused_answer",
        # Deleting one's own content
        "delete_message",
        "delete_my_join_request",
        "delete_my_message_reaction",
        # Contacting moderators
        "appeal_ban",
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
        if await is_webhook_paused(runtime, snapshot, snapshot.webhooks[caller.user_id]):
            raise ApiError(MISSING_PERMISSIONS, {"reason": "webhook paused"})
        return
    # Interaction tokens are signed, so disabling an account cannot revoke them.
    if scope.token_in_path and await runtime.sanctions.is_suspended(caller.user_id):
        raise ApiError(ACCOUNT_DISABLED)
    member = snapshot.members.get(caller.user_id)
    if member is None or operation.method == "GET":
        return
    if snapshot.guild is None:
        if name not in ALWAYS_ALLOWED:
            await _enforce_frozen_dm(scope, name)
    elif error := await sanction_error(runtime, snapshot, member):
        if name not in ALWAYS_ALLOWED and not _is_harmless(scope, member, error.error, name, body):
            raise error
        scope.restrict(_RETAINED_PERMISSIONS)


async def sanction_error(runtime: Runtime, snapshot: Snapshot, member: Member) -> ApiError | None:
    """Return the error for a member who may only read in a guild, or None."""
    if is_read_only(snapshot, member, runtime.wall_ms()):
        return ApiError(MISSING_PERMISSIONS, {"reason": read_only_reason(member)})
    if runtime.user(member.user_id).bot:
        is_paused = await _shares_sanction(runtime, snapshot, member)
        return ApiError(MISSING_PERMISSIONS, {"reason": "bot paused"}) if is_paused else None
    if snapshot.required_guild.verification_level and await unmet_requirement(
        runtime, snapshot, member
    ):
        return ApiError(VERIFICATION_TOO_HIGH)
    return None


async def _shares_sanction(runtime: Runtime, snapshot: Snapshot, bot: Member) -> bool:
    """Return whether a bot is capped by a sanctioned user, or belongs only to them."""
    if snapshot.is_stranded(bot.user_id):
        return True
    integration = snapshot.integrations.get(bot.user_id)
    if integration is not None and not await is_silenced(runtime, snapshot, integration.user_id):
        return False
    if integration is not None and snapshot.required_guild.bots_capped:
        return True
    application = await runtime.applications.find(bot.user_id)
    return application is not None and await is_silenced(runtime, snapshot, application.owner_id)


def _is_harmless(scope: GuildScope, member: Member, error: ErrorSpec, name: str, body: Any) -> bool:
    """Return whether this use of an otherwise rejected operation is allowed."""
    is_self = scope.params.get("user_id", member.user_id) == member.user_id
    match name:
        case "request_voice_state":  # Hanging up, or muting oneself.
            state = scope.snapshot.voice_states.get(member.user_id)
            return body.channel_id in (None, state and state.channel_id)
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


async def _enforce_frozen_dm(scope: GuildScope, name: str) -> None:
    """Freeze a DM if either user is deleted or blocks the other. Both can still close it."""
    if (
        scope.snapshot.channels[scope.aggregate.id].type != ChannelType.DM
        or name == "delete_channel"
    ):
        return
    relationships, user_id = scope.runtime.relationships, scope.caller.user_id
    for other in scope.snapshot.recipients.keys() - {user_id}:
        unpins = name in ("delete_pin", "deprecated_delete_pin")
        if not unpins and scope.runtime.user(other).is_deleted:
            raise ApiError(CANNOT_MESSAGE_USER, {"reason": "account deleted"})
        if not unpins and await relationships.get_type(user_id, other) == RelationshipType.BLOCKED:
            raise ApiError(CANNOT_MESSAGE_USER, {"reason": "blocked by you"})
        if await relationships.get_type(other, user_id) == RelationshipType.BLOCKED or (
            scope.runtime.user(user_id).bot and await _shares_block(scope.runtime, user_id, other)
        ):
            is_reaction = name == "add_my_message_reaction"
            raise ApiError(REACTION_BLOCKED if is_reaction else CANNOT_MESSAGE_USER)


async def _shares_block(runtime: Runtime, bot_id: int, reader_id: int) -> bool:
    """Return whether a reader blocks a bot's owner, and nobody else added it to a shared guild."""
    application = await runtime.applications.find(bot_id)
    if application is None:
        return False
    if (
        await runtime.relationships.get_type(reader_id, application.owner_id)
        != RelationshipType.BLOCKED
    ):
        return False
    for guild_id in await runtime.metadata.shared_guilds(bot_id, reader_id, runtime.wall_ms()):
        if snapshot := await runtime.load_membership(guild_id, ()):
            integration = snapshot.integrations.get(bot_id)  # None if the operator added the bot.
            if integration is None or integration.user_id != application.owner_id:
                return False
    return True
