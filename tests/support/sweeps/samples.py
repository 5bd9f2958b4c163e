"""Valid requests that together fill every ID field.

An operation needs an entry only if its row in the role matrix doesn't succeed with the default
objects, or if it has a nested ID. Top-level fields in `FIELD_KINDS` get a request automatically.
"""

import copy
import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from typing import Any

from msgspec import inspect

from hearth.core.operations import OPERATIONS
from tests.support.actions.app import ANN
from tests.support.integration.role_matrix import IMAGE, ROLL
from tests.support.sweeps.id_exceptions import NOT_SWEPT
from tests.support.sweeps.recipes import (
    BY_INTERACTION,
    CLICK,
    CLIENT,
    IN_GUILD,
    IN_VOICE,
    INTERACTION,
    LATER,
    NAMED,
    NEW_PASSKEY,
    OF_BOT,
    OPTION_TYPES,
    POLL,
    PROOF,
    ROLE_MENU,
    SELECT_TYPES,
    TEXT,
)
from tests.support.sweeps.requests import Request, client_operations, is_listed, path_parameters

FIELD_KINDS = {
    "afk_channel_id": "voice",
    "parent_id": "category",
    ".*channel(_ids?|s)": "target",
    ".*role(_ids?|s)": "role",
    ".*user_ids?|(author|owner|recipient|target)_id|members|mentions|recipients": "member",
    "guest_ids": "member",
    ".*message_id|reply_to": "message",
    "guild_(id|checklists|positions)|restricted_guilds": "guild",
    ".*exception_ids": "exception",
    ".*event_id": "event",
    "emoji_id": "emoji",
    "sticker_ids": "sticker",
    "thread_id": "thread",
}
"""The kind of object in a field, by a pattern for its name."""

_ID_NAME = re.compile(r"(.*[._])(ids?|id_hashes|code|tokens?|ticket|uploaded_filename|urls)")
_SAMPLES = defaultdict[str, list[Request]](list)


@cache
def id_fields(name: str) -> dict[str, bool]:
    """Return the fields of an operation that hold an ID, code or token, and which are lists."""
    fields = {f"path.{key}": False for key in path_parameters(name)}
    for part in ("query", "body"):
        if form := getattr(OPERATIONS[name], part):
            fields.update(_find_ids(inspect.type_info(form), part, False))
    return fields


def _find_ids(kind: inspect.Type, field: str, is_list: bool) -> Iterator[tuple[str, bool]]:
    match kind:
        case inspect.Metadata(extra={"form": "snowflake"}):
            yield field, is_list
        case inspect.Metadata():
            yield from _find_ids(kind.type, field, is_list)
        case inspect.UnionType():
            for option in kind.types:
                yield from _find_ids(option, field, is_list)
        case inspect.StructType():
            for member in kind.fields:
                yield from _find_ids(member.type, f"{field}.{member.encode_name}", False)
        case inspect.CollectionType():
            yield from _find_ids(kind.item_type, field, True)
        case inspect.DictType():
            yield from _find_ids(kind.key_type, field, False)
            yield from _find_ids(kind.value_type, field, False)
        case inspect.StrType() | inspect.IntType() if _ID_NAME.fullmatch(field):
            yield field, is_list


def samples(name: str) -> list[Request]:
    """Return the requests for an operation."""
    requests = list(_SAMPLES.get(name) or [Request(name)])
    filled = {slot.field for request in requests for slot in request.slots()}
    for field, is_list in id_fields(name).items():
        part, _, key = field.partition(".")
        kind = next((k for pattern, k in FIELD_KINDS.items() if re.fullmatch(pattern, key)), None)
        is_swept = not is_listed(NOT_SWEPT, f"{name} {field}")
        if kind and is_swept and field not in filled and "." not in key:
            requests.append(request := copy.deepcopy(requests[0]))
            request.parts[part][key] = [f"{{{kind}}}"] if is_list else f"{{{kind}}}"
    return requests


def add(pattern: str, *bodies: Any, **more: Any) -> None:
    """Add a request for each body to the operations that match a pattern."""
    names = list(filter(re.compile(pattern).fullmatch, client_operations()))
    assert names, pattern
    for name in names:
        _SAMPLES[name] += [Request(name, body, **more) for body in bodies or [None]]


# Messages
EMOJI = {"emoji": {"id": "{emoji}", "name": "xx"}}
MENTIONS = {
    "content": "<@{member}> <@&{role}> <#{target}>",
    "allowed_mentions": {"users": ["{member}"], "roles": ["{role}"]},
}
UPLOAD = {"attachments": [{"id": 0, "filename": "a.txt", "uploaded_filename": "{upload}"}]}
STICKER = {"sticker_ids": ["{sticker}"]}
EMOJI_POLL = {"poll": POLL | {"answers": [{"poll_media": {"text": "x", **EMOJI}}]}}
REPLY = {"message_id": "{message}", "channel_id": "{channel}", **IN_GUILD}
FORWARD = {"type": 1, "message_id": "{target_message}", "channel_id": "{target}", **IN_GUILD}
TAGS = {"applied_tags": ["{tag}"]}

add("create_message", {}, MENTIONS, UPLOAD, EMOJI_POLL, {"message_reference": REPLY})
add("create_message", {"content": "", "message_reference": FORWARD})
add("update_message", {}, MENTIONS, UPLOAD, {"attachments": [{"id": "{attachment}"}]})
add("list_page_versions", message_id="{edited_page}")
add("delete_page_version", message_id="{edited_page}", version_id="{page_version}")
add("list_pages", given="page")
add("schedule_message", LATER, LATER | UPLOAD)
add("import_characters", {"file": '{"tuppers": [{"name": "Mira"}]}'})
add("list_messages", query={"around": "{message}"})
add("bulk_delete_messages", {"messages": ["{message}", "{member_message}"]})
add("move_messages", {"messages": ["{member_message}"], "channel_id": "{target}"})
add(
    "move_messages",
    {"messages": ["{member_message}"], "channel_id": "{forum}", "name": "x", **TAGS},
)
add("add_my_message_reaction", emoji_name="xx:{emoji}")
add("add_my_message_reaction", emoji_name="xx:{bot_emoji}", by="bot")
add("create_poll_vote|get_answer_voters|list_poll_non_voters|poll_expire", message_id="{poll}")
add("crosspost_message", channel_id="{news}", message_id="{news_message}")
add("report_message", message_id="{member_message}")
add("delete_recent_mention", message_id="{mention}")
add("restore_recent_mention", message_id="{mention}")
add("list_message_previews", {"channels": [{"channel_id": "{channel}", "after": "{message}"}]})
add("(delete|list)_.*_reaction(s_by_emoji)?", emoji_name="xx:{emoji}", given="reaction")
add("delete_saved_message", message_id="{saved}")
add(".*delete_pin", message_id="{pinned}")
add(
    "refresh_attachment_urls",
    {"attachment_urls": ["http://localhost/cdn/attachments/{channel}/{attachment}/a.png"]},
)
add("ack_bulk", {"read_states": [{"channel_id": "{channel}", "message_id": "{message}"}]})
add("channel_search", channel_id="{indexed}")
add("look_up_search_users", query={"guild_id": "{guild}"}, given="indexed")
add("look_up_search_users", query={"nsfw_guild_id": "{guild}"}, given="indexed")
add("look_up_search_users", query={"channel_id": "{dm}"})
add("global_search", given="indexed")
add("global_search", query={"channel_id": "{indexed}"})
add("global_search", query={"guild_id": "{guild}"}, given="indexed")
add("global_search", query={"nsfw_guild_id": "{guild}"}, given="indexed")
add("guild_search", given="indexed")
add("guild_search", query={"channel_id": "{indexed}"})

# Channels and threads
OVERWRITES = {"permission_overwrites": [{"id": "{role}", "type": 0}, {"id": "{member}", "type": 1}]}
FORUM = {
    "available_tags": [{"name": "x", "emoji_id": "{emoji}"}],
    "default_reaction_emoji": {"emoji_id": "{emoji}"},
}
FORUM_UPLOAD = {"attachments": [UPLOAD["attachments"][0] | {"uploaded_filename": "{forum_upload}"}]}
KEPT_TAG = {"available_tags": [{"name": "x", "id": "{tag}"}]}

add("create_guild_channel|update_channel", {}, OVERWRITES)
add("create_guild_channel", FORUM | {"type": 15}, KEPT_TAG | {"type": 15})
add("update_channel", FORUM, KEPT_TAG, channel_id="{forum}")
add("update_channel", TAGS, channel_id="{post}")
add("update_channel", {"owner": "{recipient}"}, channel_id="{group}")
add("bulk_update_guild_channels", [{"id": "{channel}", "parent_id": "{category}"}])
add("set_channel_permission_overwrite")
add("set_channel_permission_overwrite", {"type": 1}, overwrite_id="{member}")
add("delete_channel_permission_overwrite", overwrite_id="{overwrite}")
add("(join|leave)_thread|list_thread_members|add_thread_member", channel_id="{thread}")
add("(get|delete)_thread_member", channel_id="{thread}", user_id="{thread_member}")
add("create_thread", TAGS | {"message": FORUM_UPLOAD | STICKER}, channel_id="{forum}")
add("create_thread", {"message": TEXT | {"message_reference": FORWARD}}, channel_id="{forum}")
add("set_post_answer", {"message_id": "{answer}"}, {"post_id": "{post}"}, channel_id="{question}")
add("(get|delete)_post_answer", channel_id="{solved}")
add("thread_search", query={"tag": "{tag}"}, channel_id="{forum}")
add("follow_channel", {"webhook_channel_id": "{target}"}, channel_id="{news}")
add("list_channel_followers", channel_id="{news}")
add("delete_channel_follower", channel_id="{news}", webhook_id="{follower}")

# Users and DMs
MUTED = {"channel_overrides": {"{channel}": {"muted": True}}}

add("create_dm", {"recipient_id": "{member}"}, {"recipients": ["{friend}", "{member}"]})
add("create_dm", {"access_tokens": ["{grant.access_token}"]}, by="bot")
add("add_group_dm_user", channel_id="{group}", user_id="{friend}")
add(
    "add_group_dm_user",
    {"access_token": "{grant.access_token}"},
    by="bot",
    channel_id="{left_group}",
    user_id="{outsider}",
)
add("delete_group_dm_user", channel_id="{group}", user_id="{recipient}")
add("(get|update|ring)_call|stop_ringing|get_dm_command_index", channel_id="{dm}", given="call")
add("list_rosters|request_encryption", channel_id="{dm}")
add("create_roster", {"roster": "{next_roster.roster}"}, channel_id="{next_roster}")
add("(update|delete)_relationship", user_id="{friend}")
add("get_note", user_id="{noted}")
add("create_passkey", NEW_PASSKEY)
add("delete_passkey|unlink_identity|create_login_code", PROOF)
add(
    "publish_dm_card",
    PROOF | {name: f"{{next_card.{name}}}" for name in ("key", "recipient", "previous")},
)
add(
    "save_dm_key_file",
    {"data": "{next_keyring.data}", "proof": "{next_keyring.proof}"},
    file_name="keyring",
)
add("secure_my_account", PROOF | {"new_password": "another long password"})
add("remove_review_item", PROOF | {"type": "friend", "id": "{friend}"})
add("logout_auth_sessions", PROOF | {"session_id_hashes": ["{session}"]})
add("update_notification_settings", MUTED)
add("update_all_notification_settings", {"guilds": {"{guild}": MUTED}})
add(
    "update_user_settings",
    {},
    {"custom_status": {"emoji_id": "{emoji}"}, "guild_folders": [{"guild_ids": ["{guild}"]}]},
)

# Guilds
GUIDE = [{"channel_id": "{channel}", "title": "Say hello", **EMOJI}]
OPTION = {
    "id": "{option}",
    "title": "x",
    "emoji_id": "{emoji}",
    "role_ids": ["{role}"],
    "channel_ids": ["{channel}"],
}

add("update_guild")
add("update_guild", PROOF | {"owner_id": "{member}"}, by="owner", given="owner_password")
add("delete_guild|delete_guild_by_post", PROOF, by="owner", given="owner_password")
add("(restore|erase)_my_former_guild", PROOF, by="user", guild_id="{former_guild}")
add("bulk_update_guild_roles", [{"id": "{role}", "position": 1}])
add("move_guild_role", {"target_id": "{role}"})
add("update_guild_member")
add("update_guild_member", {"channel_id": "{voice}"}, user_id="{listener}")
add("get_invite_target_users.*", code="{targeted_invite.code}")
add("update_invite_target_users", {"target_users_file": str(ANN)})
add("(add|remove)_invite_target_user", code="{targeted_invite.code}")
add("bulk_.*_invite_target_users", {"user_ids": ["{member}"]}, code="{targeted_invite.code}")
add("(get|sync|update|delete)_guild_template|create_guild_from_template", code="{template.code}")
add("get_guild_widget(_png)?", given="widget")
add("create_guild_sticker", file="file")
add("set_guild_mfa_level", {"level": 0}, by="user", guild_id="{owned_guild}")
add("create_guild_export", PROOF, by="user", guild_id="{owned_guild}")
add(
    "update_guild_welcome_screen",
    {"welcome_channels": [{"channel_id": "{channel}", "description": "x", "emoji_id": "{emoji}"}]},
)
add("put_contact_settings", {"channel_id": "{channel}", "role_id": "{role}"})
add("contact_moderators", NAMED | TEXT, given="contact_channel")
add("put_guild_greeting", {"text": "Hi", "channel_id": "{channel}"})
add("put_guild_new_member_welcome", {"new_member_actions": GUIDE}, {"resource_channels": GUIDE})
add(
    "put_guilds_onboarding",
    {},
    {"prompts": [{"id": "{prompt}", "title": "x", "options": [OPTION]}]},
)
add("put_role_menu", ROLE_MENU, {"options": [{"role_id": "{role}", **EMOJI}]})
add("list_role_menus", given="role_menu")
add("delete_role_menu", message_id="{role_menu}")
add("put_onboarding_responses", {"onboarding_responses": ["{option}"]})
add("submit_join_request", {"form_fields": [{"response": "x"}]}, by="applicant")
add("delete_my_join_request", by="applicant", given="request")
add("list_my_claims|list_imported_authors|greet_imported_author|steer_invitation", given="author")
add("get_bridge|set_channel_bridge", given="bridge")
add("finish_bridge", given="finished_bridge")
add("claim_imported_author", {"author_id": "{author}"})
add("steer_imported_author", {"step": "assign", "user_id": "{claimant}"})

# Voice and events
add("(get|update|delete)_stage_instance", channel_id="{live_stage}")
add("create_stage_instance", {"channel_id": "{stage}", "guild_scheduled_event_id": "{stage_event}"})
add("(create|update)_guild_scheduled_event", IN_VOICE)
add("(get|delete)_guild_scheduled_event")
# Without a channel to check, only the guild's ID protects an event.
add("(get|update|delete)_guild_scheduled_event", guild_scheduled_event_id="{external_event}")
add("delete_calendar_address", given="calendar")
add("update_voice_channel_status", channel_id="{voice}")
add("update_temporary_channel", {"locked": True}, channel_id="{voice_room}")
add("(withdraw_)?knock", code="{guest_link}")
add("admit_guest|deny_knock", by="user", given="connected", channel_id="{voice}")
add("remove_guest", user_id="{guest}")
add("stay_as_member", {"username": "{name}", "invite": "{invite.code}"}, by="guest")
add("get_self_voice_state", given="connected")
add("update_self_voice_state", {"channel_id": "{stage}"}, given="on_stage")
add("get_voice_state", user_id="{listener}")
add("update_voice_state", {"channel_id": "{stage}"}, user_id="{listener}")
add(
    "send_soundboard_sound",
    {"sound_id": "{sound}", "source_guild_id": "{guild}"},
    channel_id="{voice}",
    given="connected",
)

# Moderation
add("get_guild_ban|unban_user_from_guild", user_id="{banned}")
add("delete_recent_messages", {"user_id": "{member}"}, given="member_message")
add("decide_report")
add("decide_report", report_id="{member_report}")
add("appeal_ban", by="banned")
add("bulk_ban_users_from_guild", {"user_ids": ["{member}"]})
add("act_on_guild_members", {"action": "give_role", "user_ids": ["{member}"], "role_id": "{role}"})
add("undo_my_actions", {"action_type": 20, "user_ids": ["{kicked}"]})
add("undo_moderator_actions", {}, {"user_id": None, "action_ids": ["{action}"]})
add(
    "(create|update|dry_run)_auto_moderation_rule",
    {},
    {"actions": [{"type": 2, "metadata": {"channel_id": "{channel}"}}]},
)
add(
    "dry_run_permissions",
    {"change": "give_role", "role_id": "{role}", "user_ids": ["{member}"]},
    {"change": "overwrites", "channel_id": "{channel}", **OVERWRITES},
    {"change": "sync", "channel_id": "{channel}", "parent_id": "{category}"},
)

# Webhooks
add("list_guild_feeds", given="feed")
add("create_feed", {}, {"tag_id": "{tag}"}, channel_id="{forum}")
add("update_feed|check_feed", webhook_id="{feed}")
add("update_feed", {"tag_id": "{tag}"}, webhook_id="{forum_feed}")
WEBHOOK_MESSAGE = "(get|update|delete)_webhook_message"

add("execute_webhook", {}, MENTIONS, EMOJI_POLL)
add(
    "execute_webhook",
    TAGS | {"thread_name": "x"},
    webhook_id="{forum_webhook}",
    webhook_token="{forum_webhook.token}",
)
add("execute_webhook|.*_original_webhook_message", **BY_INTERACTION)
add(WEBHOOK_MESSAGE, message_id="{webhook_message}")
add(WEBHOOK_MESSAGE, message_id="{thread_message}", query={"thread_id": "{thread}"})
add(WEBHOOK_MESSAGE, message_id="{follow_up}", **BY_INTERACTION)
add(WEBHOOK_MESSAGE, message_id="{ephemeral}", **BY_INTERACTION)
add(
    "update_webhook_message",
    {"attachments": [{"id": "{webhook_attachment}"}]},
    message_id="{webhook_message}",
)
add(
    "update_original_webhook_message",
    {"attachments": [{"id": "{answer_attachment}"}]},
    **BY_INTERACTION,
)

# Applications
RUN = {
    "id": "{command}",
    "version": "{command.version}",
    "options": [{"type": t, "name": k, "value": f"{{{k}}}"} for k, t in OPTION_TYPES.items()],
}
ON_MESSAGE = {
    "id": "{message_command}",
    "version": "{message_command.version}",
    "type": 3,
    "target_id": "{message}",
}
WITH_FILE = UPLOAD | {
    "id": "{file_command}",
    "version": "{file_command.version}",
    "options": [{"type": 11, "name": "file", "value": 0}],
}
SUBMITTED = [{"type": 18, "component": {"custom_id": "channel", "values": ["{target}"]}}]

add("create_application_emoji", NAMED | {"image": IMAGE})
add("(get|update|delete)_application_emoji", emoji_id="{application_emoji}")
add("(get|update|delete)_application_command", **OF_BOT)
add("(list|create)_guild_application_command(s|_permissions)?", **OF_BOT)
add("(get|delete)_guild_application_command", command_id="{guild_command}", **OF_BOT)
add(
    "update_guild_application_command",
    {"options": [], "description": ""},
    command_id="{guild_command}",
    **OF_BOT,
)
add("bulk_set_application_commands", [ROLL | {"id": "{command}"}], **OF_BOT)
add("bulk_set_guild_application_commands", [NAMED | {"id": "{guild_command}", "type": 2}], **OF_BOT)
add("get_guild_application_command_permissions", command_id="{limited_command}", **OF_BOT)
add(
    "set_guild_application_command_permissions",
    {
        "permissions": [
            {"id": id, "type": type, "permission": True}
            for type, id in enumerate(("{role}", "{member}", "{channel}"), 1)
        ]
    },
    **OF_BOT,
)
add("get_application")
add("get_application|list_guild_application_command(s|_permissions)", by="bot", **OF_BOT)
add("(get|take_over)_guild_bot", user_id="{bot}")
add(
    "create_interaction",
    CLICK,
    *(
        CLICK | {"data": {"component_type": type, "custom_id": kind, "values": [f"{{{kind}}}"]}}
        for kind, type in SELECT_TYPES.items()
    ),
    INTERACTION | {"type": 2, "data": RUN},
    INTERACTION | {"type": 2, "data": ON_MESSAGE},
    INTERACTION | {"type": 2, "data": WITH_FILE},
    INTERACTION
    | {"type": 5, "data": {"id": "{modal}", "custom_id": "form", "components": SUBMITTED}},
)
add("create_interaction_response", {"type": 4, "data": TEXT | STICKER | TAGS})
add("get_oauth2_request", query={"client_id": "{application}", "scope": "bot"})
add(
    "answer_oauth2_request",
    {"authorize": True, **IN_GUILD},
    query={"client_id": "{application}", "scope": "bot"},
)
add(
    "answer_oauth2_request",
    {"authorize": True, "webhook_channel_id": "{channel}"},
    query={"client_id": "{application}", "scope": "webhook.incoming", "response_type": "code"},
)
add(
    "create_oauth2_token",
    CLIENT | {"grant_type": "authorization_code", "code": "{oauth_code}"},
    CLIENT | {"grant_type": "refresh_token", "refresh_token": "{grant.refresh_token}"},
    by="anonymous",
)
add("revoke_oauth2_token", CLIENT | {"token": "{grant.access_token}"}, by="anonymous")
add("add_guild_member", {"access_token": "{grant.access_token}"}, by="bot", user_id="{outsider}")
add("delete_my_authorization", by="outsider", given="grant", **OF_BOT)

# The gateway copies the guild's ID from the body to the path.
MEMBER_LIST = {"channels": {"{channel}": [[0, 99]]}, "members": ["{member}"]}

add("request_channel_(info|statuses)", IN_GUILD, **IN_GUILD)
add("request_guild_members", IN_GUILD | {"user_ids": ["{member}"]}, **IN_GUILD)
add("request_last_messages", IN_GUILD | {"channel_ids": ["{message.channel_id}"]}, **IN_GUILD)
add("request_soundboard_sounds", {"guild_ids": ["{guild}"]}, **IN_GUILD)
add("request_voice_state", IN_GUILD | {"channel_id": "{voice}"}, **IN_GUILD)
add("request_call_connect", {"channel_id": "{dm}"}, channel_id="{dm}", given="call")
add("subscribe_guild", IN_GUILD | MEMBER_LIST, **IN_GUILD)
add("subscribe_guilds", {"subscriptions": {"{guild}": MEMBER_LIST}}, **IN_GUILD)
