"""Enforces timeouts, holds, verification levels and blocks on every operation.

A sanctioned caller may read, and call the operations named here. Everything else in the guild or
DM is refused, so a new operation needs no check of its own. Kicked and banned people never get
this far, because scopes admit only members. Disabled accounts have no valid token.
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
    Error,
    Refused,
)
from hearth.core.models.channels import ChannelType
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Hold, Member
from hearth.core.models.social import RelationshipType
from hearth.core.operations import Operation
from hearth.core.permissions import P, is_read_only, read_only_reason
from hearth.world.paused import is_silenced, is_webhook_paused
from hearth.world.scopes import InGuild
from hearth.world.verification import unmet_requirement
from hearth.world.world import World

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
        # Deleting one's own
        "delete_message",
        "delete_my_join_request",
        "delete_my_message_reaction",
        # Asking moderators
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

_PERMISSIONS_KEPT = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY | P.CHANGE_NICKNAME


async def enforce(here: InGuild, operation: Operation, body: Any = None) -> None:
    """Raise `Refused` if a sanction keeps the caller from this operation."""
    world, snapshot, who, name = here.world, here.snapshot, here.who, operation.name
    if who.kind == "webhook":
        if await is_webhook_paused(world, snapshot, snapshot.webhooks[who.user_id]):
            raise Refused(MISSING_PERMISSIONS, {"reason": "webhook paused"})
        return
    # Interaction tokens are signed, so disabling an account cannot revoke them.
    if here.token_in_path and await world.standing.is_suspended(who.user_id):
        raise Refused(ACCOUNT_DISABLED)
    member = snapshot.members.get(who.user_id)
    if member is None or operation.method == "GET":
        return
    if snapshot.guild is None:
        if name not in ALWAYS_ALLOWED:
            await _enforce_frozen_dm(here, name)
    elif refusal := await sanction_of(world, snapshot, member):
        if name not in ALWAYS_ALLOWED and not _is_harmless(here, member, refusal.error, name, body):
            raise refusal
        here.restrict(_PERMISSIONS_KEPT)


async def sanction_of(world: World, snapshot: Snapshot, member: Member) -> Refused | None:
    """Return the refusal for a member who may only read in a guild, or None."""
    if is_read_only(snapshot, member, world.wall_ms()):
        return Refused(MISSING_PERMISSIONS, {"reason": read_only_reason(member)})
    if world.user(member.user_id).bot:
        is_paused = await _shares_sanction(world, snapshot, member)
        return Refused(MISSING_PERMISSIONS, {"reason": "bot paused"}) if is_paused else None
    if snapshot.the_guild.verification_level and await unmet_requirement(world, snapshot, member):
        return Refused(VERIFICATION_TOO_HIGH)
    return None


async def _shares_sanction(world: World, snapshot: Snapshot, bot: Member) -> bool:
    """Return whether a bot is capped at a sanctioned person, or is theirs alone."""
    if snapshot.is_stranded(bot.user_id):
        return True
    added = snapshot.integrations.get(bot.user_id)
    if added is not None and not await is_silenced(world, snapshot, added.user_id):
        return False
    if added is not None and snapshot.the_guild.bots_capped:
        return True
    application = await world.applications.find(bot.user_id)
    return application is not None and await is_silenced(world, snapshot, application.owner_id)


def _is_harmless(here: InGuild, member: Member, error: Error, name: str, body: Any) -> bool:
    """Return whether this use of an otherwise refused operation is allowed."""
    is_self = here.params.get("user_id", member.user_id) == member.user_id
    match name:
        case "request_voice_state":  # Hanging up, or muting oneself.
            state = here.snapshot.voice_states.get(member.user_id)
            return body.channel_id in (None, state and state.channel_id)
        case "delete_thread_member":
            return is_self
        case "update_my_guild_member" | "update_my_nick" | "update_guild_member" if body:
            fields = {key: value for key, value in asdict(body).items() if value is not UNSET}
            if member.holds == Hold.AUTOMOD:
                fields.pop("nick", None)  # A new nickname is the way out of this hold.
            only_clears = fields.keys() <= {"avatar", "banner", "bio"} and not any(fields.values())
            return is_self and only_clears
        case "put_onboarding_responses" | "claim_imported_author":  # Steps of joining.
            return error is VERIFICATION_TOO_HIGH
        case _:
            return False


async def _enforce_frozen_dm(here: InGuild, name: str) -> None:
    """Freeze a DM if either person is deleted or blocks the other. Both can still close it."""
    if here.snapshot.channels[here.home.key].type != ChannelType.DM or name == "delete_channel":
        return
    ties, me = here.world.ties, here.who.user_id
    for other in here.snapshot.recipients.keys() - {me}:
        unpins = name in ("delete_pin", "deprecated_delete_pin")
        if not unpins and here.world.user(other).is_deleted:
            raise Refused(CANNOT_MESSAGE_USER, {"reason": "account deleted"})
        if not unpins and await ties.of(me, other) == RelationshipType.BLOCKED:
            raise Refused(CANNOT_MESSAGE_USER, {"reason": "blocked by you"})
        if await ties.of(other, me) == RelationshipType.BLOCKED or (
            here.world.user(me).bot and await _shares_block(here.world, me, other)
        ):
            is_reaction = name == "add_my_message_reaction"
            raise Refused(REACTION_BLOCKED if is_reaction else CANNOT_MESSAGE_USER)


async def _shares_block(world: World, bot_id: int, reader_id: int) -> bool:
    """Return whether a reader blocks a bot's owner, and nobody else added it to a shared guild."""
    application = await world.applications.find(bot_id)
    if application is None:
        return False
    if await world.ties.of(reader_id, application.owner_id) != RelationshipType.BLOCKED:
        return False
    for guild_id in await world.directory.shared_guilds(bot_id, reader_id, world.wall_ms()):
        if snapshot := (await world.home(guild_id)).snapshot:
            added = snapshot.integrations.get(bot_id)  # None if the operator added the bot.
            if added is None or added.user_id != application.owner_id:
                return False
    return True
