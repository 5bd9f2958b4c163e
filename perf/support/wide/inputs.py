"""Requests whose lists, texts and files grow with the size. Most large ones are at their limit."""

import json
from typing import Any

from perf.support.wide import files
from perf.support.wide.templates import Many, Scaled, Text
from tests.support.sweeps.recipes import IN_VOICE, LATER, OF_BOT, PAGE_EDIT, TEXT
from tests.support.sweeps.requests import Request

MIN_LIST_LENGTH = 50
"""An operation needs a case here if it takes a list that may be this long."""

UNSCALED = {
    "Its only long list has names from a small fixed set.": """
        update_guild, update_my_application, update_application
    """,
    "It takes the same message as a measured operation.": """
        update_webhook_message, update_original_webhook_message, create_interaction_response
    """,
    "It takes the same commands as bulk_set_application_commands.": """
        create_application_command, update_application_command, create_guild_application_command,
        update_guild_application_command, bulk_set_guild_application_commands
    """,
    "It takes the same filters as guild_search.": "channel_search",
    "The list may only repeat the few objects that exist.": """
        create_dm, logout_auth_sessions, put_onboarding_responses
    """,
}
"""Operations with a long list, but without a case here."""

INPUTS: dict[str, Request] = {}


def add(label: str, body: Any = None, **more: Any) -> None:
    """Add a case to the operations in the label's first word, which `|` separates."""
    names, _, situation = label.partition(" ")
    for name in names.split("|"):
        INPUTS[f"{name} {situation}"] = Request(name, body, **more)


def _members(count: int) -> list[Many]:
    return [Many(count, "crowd")]


def _roles(count: int = 200) -> list[Many]:
    return [Many(count, "roles")]


def _channels(count: int = 400) -> list[Many]:
    return [Many(count, "channels")]


def _marks(count: int, source: str) -> dict[str, Any]:
    def mark(id: str) -> object:
        return {"channel_id": id, "message_id": id, "to_newest": True}

    return {"read_states": [Many(count, source, mark)]}


def _positions(count: int, source: str) -> list[Many]:
    return [Many(count, source, lambda id: {"id": id, "position": 1 + int(id) * 7919 % count})]


def _overwrites(count: int) -> dict[str, Any]:
    overwrites = Many(count, "crowd", lambda id: {"id": id, "type": 1, "allow": "1024"})
    return {"permission_overwrites": [overwrites]}


# Messages
RICH = {
    "content": Text(2000),
    "embeds": [Many(10, build=lambda _: {"title": "Title", "description": Text(500)})],
    "allowed_mentions": {"users": _members(100), "roles": _roles(100)},
}
SLACK = {"blocks": [Many(40, build=lambda _: {"type": "section", "text": {"text": Text(40)}})]}
PUSH = {
    "ref": "refs/heads/main",
    "repository": {"name": "clay", "full_name": "town/clay"},
    "sender": {"login": "bot"},
    "commits": [Many(1000, build=lambda n: {"id": n.zfill(40), "message": "Fix the kiln"})],
}
FILE_URL = "http://localhost/cdn/attachments/{channel}/{attachment}/a.png"
TUPPERS = [{"id": n, "name": f"Tupper {n}", "brackets": [f"{n}:", ""]} for n in range(1, 1001)]
EXPORT = Scaled(len(TUPPERS), lambda count: json.dumps({"tuppers": TUPPERS[:count]}))
DICE = Scaled(100, lambda count: f"{count}d1000kh1 Fireball")
FILTERS = {"content": "", "author_id": _members(100), "channel_id": _channels(300)}

add("create_message|update_message with a long text", {"content": Text(4000)})
add("create_message with many dice", {"content": DICE, "roll": True})
add("update_message of a long page", PAGE_EDIT | {"content": Text(4000)}, message_id="{page}")
add("list_page_versions of a full history", message_id="{long_page}")
add("list_pages of many", given="many_pages")
add("get_dm_keys of large files", given="many_key_files")
add("list_messages with long ciphertexts", query={"limit": 100}, channel_id="{long_ciphertexts}")
add("list_rosters of a long conversation", channel_id="{long_conversation}")
add(
    "create_message with a long ciphertext",
    {"content": "", **{name: f"{{long_conversation.{name}}}" for name in ("ciphertext", "roster")}},
    channel_id="{long_conversation}",
)
add("schedule_message with a long text", LATER | {"content": Text(4000)})
add("create_message as a character", {"content": "Well met", "character_id": "{character}"})
add("import_characters of a large system", {"file": EXPORT})
add("create_message with embeds and mentions", RICH, by="bot")
add("execute_webhook with embeds and mentions", RICH)
add("create_thread with a long text", {"message": {"content": Text(4000)}}, channel_id="{forum}")
add("execute_slack_compatible_webhook with many blocks", SLACK)
add("execute_github_compatible_webhook with many commits", PUSH)
add("bulk_delete_messages of many", {"messages": ["{message}", Many(90, "member_message")]})
MOVED = {"messages": [Many(100, "member_message")]}
add("move_messages of many", MOVED | {"channel_id": "{target}"})
add("move_messages to a new post", MOVED | {"channel_id": "{forum}", "name": "x"})
add("refresh_attachment_urls of many", {"attachment_urls": [Many(50, build=lambda _: FILE_URL)]})
add("ack_bulk of posts", _marks(4000, "archived_threads"))
add("ack_bulk of channels", _marks(400, "channels"))
add("ack_bulk of DMs", _marks(200, "dms"), by="busy")
for _source in ("channels", "archived_threads"):
    add(
        f"list_message_previews of {_source}",
        {"channels": [Many(50, _source, lambda id: {"channel_id": id, "after": "0"})]},
    )

# Search
add("guild_search|global_search with many filters", query=FILTERS)
for _status in ("unanswered", "open", "solved"):
    add(f"thread_search of {_status} posts", query={"status": _status}, channel_id="{forum}")
add("thread_search by text", query={"text": Text(5)}, channel_id="{forum}")
add("thread_search of similar posts", query={"similar_to": Text(100)}, channel_id="{forum}")
add("guild_search in many posts", query={"channel_id": [Many(400, "archived_threads")]})
add("guild_search|global_search for a common word", query={"content": "{word}"}, by="busy")
add("guild_search for files", query={"has": ["document"]})
add("guild_search for links", query={"has": ["link"]})
add("guild_search for a forum's files", query={"has": ["document"], "channel_id": ["{forum}"]})
add("look_up_search_users for a common word", query={"query": "{word}"}, by="busy")
for _name in ("look_up_search_users", "search_guild_members", "search_my_guilds_members"):
    add(f"{_name} for one letter", query={"query": "e"}, by="busy")
add("look_up_search_users without a match", query={"query": "zzzzqq"}, by="busy")

# Channels and roles
NEW_GUILD = {
    "roles": [Many(200, build=lambda n: {"id": n, "name": f"role {n}"})],
    "channels": [Many(400, build=lambda n: {"name": f"channel-{n}"})],
}

add("create_my_guild with many channels and roles", NEW_GUILD)
add("create_guild_channel|update_channel with many overwrites", _overwrites(100))
add("update_channel with a long topic", {"topic": Text(1000)})
add("bulk_update_guild_channels of all", _positions(400, "channels"), by="owner")
add("bulk_update_guild_roles of all", _positions(200, "roles"), by="owner")
add("update_temporary_channel with guests", {"guest_ids": _members(90)}, channel_id="{voice_room}")
add("create_guild_emoji|update_guild_emoji|update_guild_member with roles", {"roles": _roles()})
add("view_guild_as many roles", query={"role_id": _roles()})
add("put_guilds_onboarding with many channels", {"default_channel_ids": _channels()})
for _verb in ("create", "update"):
    add(f"{_verb}_guild_scheduled_event with a long text", IN_VOICE | {"description": Text(1000)})
# These operations take no body, so it only creates the objects.
add("download_calendar of many events", [Many(50, "repeating_event")])
add("list_characters of many", [Many(500, "character")])

# Members
TARGETED: dict[str, Any] = {"code": "{targeted_invite.code}"}

add("create_channel_invite with many targets", {"target_user_ids": _members(1000)})
add("create_channel_invite with many roles", {"role_ids": _roles()})
add("bulk_add_invite_target_users of many", {"user_ids": _members(990)}, **TARGETED)
add("bulk_remove_invite_target_users of many", {"user_ids": _members(990)}, **TARGETED)
add(
    "add_guild_member with roles",
    {"access_token": "{grant.access_token}", "roles": _roles()},
    by="bot",
    user_id="{outsider}",
    given="promoted_bot",
)

# Moderation
RULE = {
    "trigger_metadata": {
        "keyword_filter": [Many(1000, build=lambda n: f"spam{n}*")],
        "allow_list": [Many(100, build=lambda n: f"spam{n}ton")],
    },
    "exempt_roles": _roles(20),
    "exempt_channels": _channels(50),
}
MANY_MEMBERS = {"user_ids": _members(200)}

for _verb in ("create", "update", "dry_run"):
    add(f"{_verb}_auto_moderation_rule with many keywords", RULE)
add("bulk_ban_users_from_guild of many", MANY_MEMBERS)
add("bulk_ban_users_from_guild with deletion", MANY_MEMBERS | {"delete_message_seconds": 604_800})
add("act_on_guild_members kick many", MANY_MEMBERS)
add("act_on_guild_members time out", MANY_MEMBERS | {"action": "timeout", "duration_seconds": 600})
add("act_on_guild_members give a role", MANY_MEMBERS | {"action": "give_role", "role_id": "{role}"})
add("decide_raid_queue of many", {"user_ids": _members(1000)})
add("undo_my_actions of many", {"action_type": 20, "user_ids": [Many(100, "kicked_member")]})
add("undo_moderator_actions of many", {"user_id": None, "action_ids": [Many(100, "kick")]})
add("dry_run_permissions of many", MANY_MEMBERS | {"change": "give_role", "role_id": "{role}"})
add(
    "dry_run_permissions with many overwrites",
    {"change": "overwrites", "channel_id": "{channel}", **_overwrites(100)},
)
add("preview_prune_guild|list_prunable_members with roles", query={"include_roles": _roles()})
# With any role left out, chance would decide how many members stay, and the job isn't tenfold.
add("prune_guild with roles", {"include_roles": _roles(220)})

# Settings
MUTED = {"channel_overrides": {Many(400, "channels"): {"muted": True}}}
MUTED_POSTS = {"channel_overrides": {Many(1000, "archived_threads"): {"muted": True}}}
GUILDS = [Many(20, "other_guilds")]

add("update_notification_settings of many channels", MUTED)
add("update_notification_settings of many posts", MUTED_POSTS)
add("update_all_notification_settings of many", {"guilds": {GUILDS[0]: {"muted": True}}}, by="busy")
add(
    "update_notification_preferences with many",
    {"keywords": [Many(50, build=lambda n: f"word{n}")], "allowed_user_ids": _members(100)},
)
add(
    "update_user_settings with many",
    {"favorite_channels": _channels(100), "guild_positions": GUILDS, "restricted_guilds": GUILDS},
    by="busy",
)

# Applications
OPTION = {"type": 3, "name": "text", "description": "Text"}
COMMANDS = [Many(100, build=lambda n: {"name": f"c{n}", "description": "x", "options": [OPTION]})]
GRANTS = [Many(100, "crowd", lambda id: {"id": id, "type": 2, "permission": True})]

add("bulk_set_application_commands of many", COMMANDS, **OF_BOT)
add("set_guild_application_command_permissions of many", {"permissions": GRANTS}, **OF_BOT)

WITH_FILES = Request("create_message", TEXT, file="files[{}]")
FILE_INPUTS = {
    "create_message with a photo": (WITH_FILES, files.photo),
    "create_message with many photos": (WITH_FILES, files.album),
    "create_message with many text files": (WITH_FILES, files.logs),
    "create_message with a big file": (WITH_FILES, files.archive),
}
"""Requests, and the functions that create their files."""

DOWNLOADS = {
    "download a big file": (files.archive, ""),
    "download a photo": (files.photo, ""),
    "download a photo's preview": (files.photo, "&format=webp&width=1024&height=1024"),
}
"""Attachments, which no operation serves: a message's files, and further query parameters."""
