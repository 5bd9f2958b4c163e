"""How each POST operation answers a retry with the same `Idempotency-Key`.

`tests/support/sweeps/retry_exceptions.py` lists those that need no policy, with the reasons.
"""

from collections.abc import Mapping

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.bots.application_emojis import get_application_emoji
from hearth.actions.bots.applications import get_application
from hearth.actions.community.scheduled_events.manage import get_guild_scheduled_event
from hearth.actions.console.allowlist import ALLOWED_OPERATIONS, READ_ONLY
from hearth.actions.guilds.channels import get_channel
from hearth.actions.guilds.guilds import get_guild
from hearth.actions.guilds.invites import replay_invite
from hearth.actions.guilds.roles import get_guild_role
from hearth.actions.imports.guild_exports import get_guild_export
from hearth.actions.messages.expressions.emojis import get_guild_emoji
from hearth.actions.messages.expressions.stickers import get_guild_sticker
from hearth.actions.messages.scheduled import get_enforced_nonce, replay_scheduled
from hearth.actions.moderation.automod_rules import get_auto_moderation_rule
from hearth.actions.moderation.member_records import replay_note
from hearth.actions.moderation.reports import replay_report
from hearth.actions.operator.exports import get_harvest
from hearth.actions.threads.threads import replay_thread
from hearth.actions.voice.soundboard import get_guild_soundboard_sound
from hearth.actions.webhooks.webhooks import get_webhook
from hearth.core.bots.application_emojis import ApplicationEmoji
from hearth.core.bots.interactions.forms import AutocompleteRequest
from hearth.core.community.scheduled_events.models import ScheduledEvent
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.idempotency import POLICIES, Action, Creation
from hearth.core.messages.dms.models import DmCreateForm
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.messages.scheduled.models import ScheduledMessage
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.member_records import ModeratorNote
from hearth.core.moderation.reports.models import Report
from hearth.core.operations import Handler, operation_of
from hearth.core.operator.exports import GuildExport, Harvest
from hearth.core.threads.models import ThreadCount
from hearth.core.users.models import Application
from hearth.core.voice.soundboard import Sound
from hearth.core.webhooks.models import Webhook
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.scopes import Params, Scope


# On a crash: the step only reads.
def _fetched(row_type: type[Struct], getter: Handler[object], id_param: str = "") -> Creation:
    """Return the policy for an object that a GET operation returns."""

    async def read(scope: Scope, id: str, body: object) -> object:
        operation = operation_of(getter)
        params = dict(scope.params)
        if id_param:
            params[id_param] = int(id)
        query = None if operation.query is None else operation.query()
        result = await dispatch_operation(
            scope.runtime, operation, scope.caller, params, query=query
        )
        return result.value

    return Creation(row_type, read)


def _is_group(params: Params, body: DmCreateForm) -> bool:
    return bool(body.access_tokens) or len(body.user_ids) > 1


def _is_submission(params: Params, body: object) -> bool:
    return not isinstance(body, AutocompleteRequest)


def _is_console_change(params: Params, body: object) -> bool:
    return ALLOWED_OPERATIONS.get(str(params["name"]), READ_ONLY).summary is not None


_CREATIONS: Mapping[str, Creation] = {
    "create_application": _fetched(Application, get_application, "application_id"),
    "create_application_emoji": _fetched(ApplicationEmoji, get_application_emoji, "emoji_id"),
    "create_auto_moderation_rule": _fetched(AutomodRule, get_auto_moderation_rule, "rule_id"),
    "create_channel_invite": Creation(Invite, replay_invite, "code"),
    "create_dm": replace(_fetched(Channel, get_channel, "channel_id"), applies=_is_group),
    "create_guild_channel": _fetched(Channel, get_channel, "channel_id"),
    "create_guild_emoji": _fetched(Emoji, get_guild_emoji, "emoji_id"),
    "create_guild_export": _fetched(GuildExport, get_guild_export),
    "create_guild_from_template": _fetched(Guild, get_guild, "guild_id"),
    "create_guild_role": _fetched(Role, get_guild_role, "role_id"),
    "create_guild_scheduled_event": _fetched(
        ScheduledEvent, get_guild_scheduled_event, "guild_scheduled_event_id"
    ),
    "create_guild_soundboard_sound": _fetched(Sound, get_guild_soundboard_sound, "sound_id"),
    "create_guild_sticker": _fetched(Sticker, get_guild_sticker, "sticker_id"),
    "create_harvest": _fetched(Harvest, get_harvest),
    "create_moderator_note": Creation(ModeratorNote, replay_note),
    "create_my_guild": _fetched(Guild, get_guild, "guild_id"),
    "create_thread": Creation(ThreadCount, replay_thread, "thread_id"),
    "create_thread_from_message": Creation(ThreadCount, replay_thread, "thread_id"),
    "create_webhook": _fetched(Webhook, get_webhook, "webhook_id"),
    "replace_webhook_token": _fetched(Webhook, get_webhook),
    "report_member": Creation(Report, replay_report),
    "report_message": Creation(Report, replay_report),
    "schedule_message": Creation(ScheduledMessage, replay_scheduled, nonce=get_enforced_nonce),
}

_ACTIONS: Mapping[str, Action] = {
    "act_on_guild_members": Action(stores_response=True),
    "answer_oauth2_request": Action(),
    "appeal_ban": Action(),
    "bulk_ban_users_from_guild": Action(stores_response=True),
    "bulk_delete_messages": Action(),
    "bulk_delete_webhook_messages": Action(stores_response=True),
    "call_in_console": Action(applies=_is_console_change),
    "claim_imported_author": Action(),
    "create_guild_scheduled_event_exception": Action(stores_response=True),
    "create_guild_template": Action(),
    "create_interaction": Action(applies=_is_submission),
    "create_stage_instance": Action(),
    "crosspost_message": Action(),
    "decide_raid_queue": Action(stores_response=True),
    "delete_recent_messages": Action(stores_response=True),
    "finish_bridge": Action(),
    "follow_channel": Action(stores_response=True),
    "move_guild_role": Action(),
    "notify_my_devices": Action(),
    "prune_guild": Action(stores_response=True),
    "regenerate_backup_codes": Action(),
    "resend_verification": Action(),
    "reset_application_secret": Action(),
    "reset_application_token": Action(),
    "send_friend_request": Action(),
    "send_soundboard_sound": Action(),
    "steer_imported_author": Action(),
    "steer_invitation": Action(),
    "undo_moderator_actions": Action(),
    "undo_my_actions": Action(),
}

POLICIES.update(_CREATIONS)
POLICIES.update(_ACTIONS)
