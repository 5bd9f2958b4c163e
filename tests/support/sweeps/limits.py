"""For each place that enforces a limit, a request that uses a known amount of it."""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from hearth.core.ids import first_id
from hearth.core.serialization import timestamp
from tests.support.actions.app import FakeClock
from tests.support.integration.role_matrix import IMAGE
from tests.support.samples.audio_video import wav
from tests.support.samples.images import data_uri, still
from tests.support.sweeps.recipes import IN_GUILD, LATER, NEW_PASSKEY, OF_BOT, ROLE_MENU
from tests.support.sweeps.requests import Request as R  # noqa: N817
from tests.support.sweeps.samples import MUTED, OVERWRITES


class Limit(NamedTuple):
    """A request that needs exactly `amount` of a limit, after the requests `before`.

    `site` is "MODULE FUNCTION CONSTANT". A lower limit must reject the request, unless it truncates
    instead. In that case, `count` finds the amount in the response, or in the response to `read`.
    """

    site: str
    amount: int
    request: R
    before: Sequence[R] = ()
    count: Callable[[Any], int] | None = None
    read: R | None = None


def twice(site: str, request: R, **more: Any) -> Limit:
    """Return the case in which a request is sent for the second time."""
    return Limit(site, 2, request, [request], **more)


def length(key: str) -> Callable[[Any], int]:
    return lambda response: len(response[key])


def children(channels: Any) -> int:
    return sum(bool(channel.get("parent_id")) for channel in channels)


def befriend(caller: str, other: str, **body: Any) -> R:
    return R("create_relationship", body, by=caller, user_id=f"{{{other}}}")


EVENTS = "community.scheduled_events"
NOW_MS = int(FakeClock().wall() * 1000)
SOON, PAST = timestamp(NOW_MS + 5000), timestamp(NOW_MS - 5000)
IMAGE_BYTES = len(still())
APP_EMOJI = R("create_application_emoji", {"name": "xx", "image": IMAGE}, given="application_emoji")
STICKER = R("create_guild_sticker", file="file")
SOUND = R("create_guild_soundboard_sound", {"sound": data_uri(wav(1))})
CHILD = R("create_guild_channel", {"parent_id": "{category}"})
MOVES = [{"id": id, "parent_id": "{category}"} for id in ("{channel}", "{target}")]
MOVE = R("update_channel", {"parent_id": "{category}"})
JOIN = R("accept_invite", by="outsider")
INSTALL = R(
    "answer_oauth2_request",
    {"authorize": True, **IN_GUILD},
    query={"client_id": "{application}", "scope": "bot", "permissions": 1024},
    given="bot",
)
FOLLOW = R(
    "follow_channel", {"webhook_channel_id": "{channel}"}, channel_id="{news}", given="webhook"
)
UNDO = R("undo_moderator_actions", {"user_id": "{user}"}, by="owner")
OWNERS_OVERWRITES = R("update_channel", OVERWRITES, by="owner")
GUILD_OVERWRITES = "runtime.overwrite_limit require_room_for_overwrites MAX_GUILD_OVERWRITES"
THREAD_MEMBERS = R("list_thread_members", query={"with_member": "false"}, channel_id="{thread}")
ADD_TO_THREAD = R("add_thread_member", channel_id="{thread}")
MENTION = {"content": "<@{member}> <@{owner}>"}
OTHER_FEED = R("create_feed", {"url": "https://feed.invalid/other"})
OTHER_GIF = {"url": "http://localhost/b.gif"}
MESSAGES = [R("create_message", by="member")] * 2
KEYWORD = {"trigger_metadata": {"keyword_filter": ["x"]}}
NICKS = [R("update_guild_member", {"nick": nick}) for nick in "abc"]
ASSIGN = [
    JOIN,
    R("claim_imported_author", {"author_id": "{author}"}, by="outsider"),
    R("steer_imported_author", {"step": "assign", "user_id": "{outsider}"}),
]
RESTORE = R("steer_imported_author", {"step": "restore"})
BOTH = {"user_ids": ["{member}", "{owner}"]}

LIMITS = [
    # Guilds
    twice("guilds.channels create_guild_channel MAX_GUILD_CHANNELS", R("create_guild_channel")),
    twice("guilds.channels require_category MAX_CHANNELS_PER_CATEGORY", CHILD),
    Limit("guilds.channels require_category MAX_CHANNELS_PER_CATEGORY", 2, MOVE, [CHILD]),
    Limit(
        "guilds.positions _require_category_capacity MAX_CHANNELS_PER_CATEGORY",
        2,
        R("bulk_update_guild_channels", MOVES),
    ),
    Limit(
        "guilds.channels set_channel_permission_overwrite MAX_CHANNEL_OVERWRITES",
        2,
        R(
            "set_channel_permission_overwrite",
            {"type": 1},
            overwrite_id="{member}",
            given="overwrite",
        ),
    ),
    Limit("guilds.channels _validate_overwrites MAX_CHANNEL_OVERWRITES", 2, OWNERS_OVERWRITES),
    Limit(GUILD_OVERWRITES, 2, OWNERS_OVERWRITES),
    Limit(GUILD_OVERWRITES, 2, R("create_guild_channel", OVERWRITES, by="owner")),
    Limit("guilds.roles create_guild_role MAX_GUILD_ROLES", 3, R("create_guild_role")),
    Limit(
        "guilds.roles _prepare_icon MAX_ICON_BYTES",
        IMAGE_BYTES,
        R("create_guild_role", {"icon": IMAGE}),
    ),
    twice(
        "guilds.invites create_channel_invite MAX_GUILD_INVITES",
        R("create_channel_invite", {"unique": True}),
    ),
    Limit(
        "guilds.invite_targets read_targets MAX_FILE_BYTES",
        4,
        R("update_invite_target_users", file="target_users_file"),
    ),
    Limit(
        "community.targeted_invites _edit_targets MAX_USERS",
        2,
        R("add_invite_target_user", code="{targeted_invite.code}"),
    ),
    Limit("guilds.join _validate_join MAX_GUILD_MEMBERS", 3, JOIN),
    Limit(
        "guilds.join _validate_join MAX_GUILDS_PER_USER",
        2,
        JOIN,
        [R("create_my_guild", by="outsider")],
    ),
    Limit(
        "guilds.join _validate_join MAX_RAID_QUEUE_SIZE",
        1,
        JOIN,
        [R("update_raid_protection", {"active": True})],
    ),
    twice("guilds.guilds require_room_for_guild MAX_GUILDS_PER_USER", R("create_my_guild")),
    Limit(
        "guilds.guilds require_room_for_guild MAX_GUILDS_PER_BOT", 2, R("create_my_guild", by="bot")
    ),
    Limit(
        "guilds.members check_timeout MAX_TIMEOUT_MS",
        5000,
        R("update_guild_member", {"communication_disabled_until": SOON}),
    ),
    Limit(
        "guilds.former_names former_name_rows MAX_FORMER_NAMES",
        2,
        NICKS[2],
        NICKS[:2],
        length("former_names"),
        R("get_guild_person"),
    ),
    Limit(
        "community.join_requests _field_problem MAX_ANSWER_LENGTHS",
        3,
        R("submit_join_request", {"form_fields": [{"response": "yes"}]}, by="applicant"),
    ),
    Limit(
        "imports.claims.assignment submit_claim MAX_OPEN_REQUESTS",
        1,
        R("claim_imported_author", {"author_id": "{author}"}),
    ),
    Limit(
        "imports.claims.admin list_imported_authors MAX_LISTED_REQUESTS",
        1,
        R("list_imported_authors", given="claimant"),
        count=length("requests"),
    ),
    Limit(
        "imports.claims.restore_permissions _restore_overwrites MAX_CHANNEL_OVERWRITES",
        3,
        RESTORE,
        [OWNERS_OVERWRITES, *ASSIGN],
        length("permission_overwrites"),
        R("get_channel"),
    ),
    Limit(
        "imports.claims.restore_permissions _rejoin_thread MAX_MEMBERS_PER_THREAD",
        2,
        RESTORE,
        ASSIGN,
        len,
        THREAD_MEMBERS,
    ),
    # Events and voice
    twice(
        f"{EVENTS}.manage create_guild_scheduled_event MAX_OPEN_EVENTS",
        R("create_guild_scheduled_event"),
    ),
    Limit(
        f"{EVENTS}.manage _validate_event MAX_CLOCK_SKEW_MS",
        5000,
        R("create_guild_scheduled_event", {"scheduled_start_time": PAST, "recurrence_rule": None}),
    ),
    Limit(
        f"{EVENTS}.occurrences create_guild_scheduled_event_exception MAX_EXCEPTIONS",
        2,
        R(
            "create_guild_scheduled_event_exception",
            {"original_scheduled_start_time": "2070-01-03T10:00:00Z"},
            given="exception",
        ),
    ),
    Limit(
        f"{EVENTS}.occurrences _exception_problems MAX_CLOCK_SKEW_MS",
        5000,
        R(
            "create_guild_scheduled_event_exception",
            {
                "original_scheduled_start_time": "2070-01-01T10:00:00Z",
                "scheduled_start_time": PAST,
                "is_canceled": False,
            },
        ),
    ),
    Limit(
        f"{EVENTS}.attendance list_scheduled_event_occurrences MAX_LISTED_OCCURRENCES",
        2,
        R("list_scheduled_event_occurrences"),
        count=len,
    ),
    Limit(
        f"{EVENTS}.attendance answer_scheduled_event_occurrence MAX_LISTED_OCCURRENCES",
        2,
        R("answer_scheduled_event_occurrence"),
    ),
    Limit(
        "voice.states update_self_voice_state MAX_CLOCK_SKEW_MS",
        5000,
        R("update_self_voice_state", {"request_to_speak_timestamp": PAST}, given="on_stage"),
    ),
    Limit("voice.soundboard _store_file MAX_SOUND_BYTES", len(wav(1)), SOUND),
    Limit("voice.soundboard _store_file MAX_SOUND_DURATION_MS", 1000, SOUND),
    # Messages
    Limit(
        "messages.expressions.emojis create_guild_emoji MAX_EMOJI_BYTES",
        IMAGE_BYTES,
        R("create_guild_emoji"),
    ),
    Limit("messages.expressions.stickers _validate_upload MAX_STICKER_BYTES", 4, STICKER),
    Limit("messages.expressions.stickers _validate_upload MAX_STICKER_SIDE", 320, STICKER),
    Limit(
        "messages.files.attachments prepare_attachments MAX_ATTACHMENTS",
        2,
        R("update_message", file="files[0]"),
    ),
    Limit(
        "messages.pins create_pin MAX_CHANNEL_PINS",
        2,
        R("create_pin", message_id="{poll}", given="pinned"),
    ),
    Limit(
        "messages.reactions add_my_message_reaction MAX_MESSAGE_REACTIONS",
        2,
        R("add_my_message_reaction"),
        [R("add_my_message_reaction", emoji_name="🔥")],
    ),
    twice("users.characters create_character MAX_CHARACTERS", R("create_character")),
    twice(
        "messages.scheduled schedule_message MAX_SCHEDULED_MESSAGES", R("schedule_message", LATER)
    ),
    Limit(
        "messages.bulk_delete bulk_delete_messages MAX_BULK_DELETE_AGE_MS",
        5000,
        R("bulk_delete_messages", {"messages": ["{message}", first_id(NOW_MS - 5000)]}),
    ),
    Limit(
        "messages.unread_counts count_messages MAX_COUNT",
        2,
        R("count_messages"),
        MESSAGES,
        lambda found: 2 - found["capped"],
    ),
    Limit(
        "messages.unread_counts count_messages MAX_COUNT",
        2,
        R("count_messages"),
        MESSAGES,
        lambda found: found["count"],
    ),
    Limit(
        "messages.gifs.picker add_favorite_gif MAX_FAVORITES",
        2,
        R("add_favorite_gif"),
        [R("add_favorite_gif", OTHER_GIF)],
    ),
    Limit(
        "messages.gifs.picker add_recent_gif MAX_RECENT",
        2,
        R("add_recent_gif"),
        [R("add_recent_gif", OTHER_GIF)],
        length("recent"),
        R("list_my_gifs"),
    ),
    Limit(
        "messages.dms _create_group MAX_GROUP_RECIPIENTS",
        3,
        R("create_dm", {"recipients": ["{member}", "{owner}"]}),
    ),
    Limit(
        "messages.dms _create_bot_group MAX_GROUP_RECIPIENTS",
        2,
        R("create_dm", {"access_tokens": ["{grant.access_token}"]}, by="bot"),
    ),
    Limit(
        "messages.dms add_group_dm_user MAX_GROUP_RECIPIENTS",
        4,
        R("add_group_dm_user", channel_id="{group}", user_id="{friend}"),
    ),
    # Threads
    Limit("threads.members _add_member MAX_MEMBERS_PER_THREAD", 2, ADD_TO_THREAD),
    Limit(
        "threads.members list_thread_members MAX_MEMBERS_PER_THREAD",
        2,
        THREAD_MEMBERS,
        [ADD_TO_THREAD],
        len,
    ),
    Limit(
        "threads.start start_thread MAX_MEMBERS_PER_THREAD",
        3,
        R("create_thread", {"message": MENTION}, channel_id="{forum}"),
        count=lambda thread: thread["member_count"],
    ),
    Limit(
        "messages.thread_activity prepare_thread_for_message MAX_MEMBERS_PER_THREAD",
        3,
        R("create_message", MENTION, channel_id="{thread}"),
        count=len,
        read=THREAD_MEMBERS,
    ),
    Limit(
        "messages.thread_activity enter_thread MAX_MEMBERS_PER_THREAD",
        3,
        R("enter_thread", BOTH | {"moderating": False}, by="system", channel_id="{thread}"),
        count=len,
        read=THREAD_MEMBERS,
    ),
    Limit(
        "messages.thread_activity users_added_by MAX_JOINS_BY_ROLE",
        1,
        R("create_message", {"content": "<@&{role}>"}, channel_id="{thread}"),
        [R("add_guild_member_role")],
        lambda members: len(members) - 1,
        THREAD_MEMBERS,
    ),
    twice(
        "messages.thread_activity free_active_thread_slot MAX_ACTIVE_PER_GUILD",
        R("create_thread"),
        count=length("threads"),
        read=R("get_active_guild_threads"),
    ),
    Limit(
        "messages.thread_activity free_active_thread_slot MAX_ACTIVE_PER_GUILD",
        2,
        R("create_thread"),
        [R("update_channel", {"flags": 2}, channel_id="{post}")],
    ),
    Limit(
        "threads.forum_tags post_values MAX_PINNED_POSTS",
        1,
        R("update_channel", {"flags": 2}, channel_id="{post}"),
    ),
    Limit(
        "community.role_menus put_role_menu MAX_ROLE_MENUS",
        2,
        R("put_role_menu", ROLE_MENU, message_id="{member_message}", given="role_menu"),
    ),
    Limit(
        "community.role_menus _check_reactions MAX_MESSAGE_REACTIONS",
        2,
        R("put_role_menu", ROLE_MENU, given="reaction"),
    ),
    # Moderation
    twice(
        "moderation.automod_rules create_auto_moderation_rule MAX_KEYWORD_RULES",
        R("create_auto_moderation_rule"),
    ),
    Limit(
        "moderation.automod_rules _rule_problems MAX_ALLOW_LIST_SIZE",
        2,
        R("create_auto_moderation_rule", {"trigger_metadata": {"allow_list": ["a", "b"]}}),
    ),
    Limit(
        "moderation.automod_dry_run _scan_messages MAX_LISTED_MATCHES",
        2,
        R("dry_run_auto_moderation_rule", KEYWORD),
        MESSAGES,
        length("catches"),
    ),
    Limit(
        "moderation.automod_dry_run _scan_names MAX_LISTED_MATCHES",
        1,
        R(
            "dry_run_auto_moderation_rule",
            KEYWORD | {"trigger_type": 6, "event_type": 2, "actions": [{"type": 4}]},
        ),
        [R("update_guild_member", {"nick": "x"})],
        length("catches"),
    ),
    twice("moderation.member_records create_moderator_note MAX_NOTES", R("create_moderator_note")),
    Limit(
        "moderation.raids update_guild_incident_actions MAX_PAUSE_MS",
        5000,
        R("update_guild_incident_actions", {"dms_disabled_until": SOON}),
    ),
    Limit(
        "moderation.reports _submit MAX_OPEN_REPORTS",
        2,
        R("report_member", by="owner", given="report"),
    ),
    Limit(
        "moderation.undo.operations undo_moderator_actions MAX_ACTIONS",
        2,
        UNDO,
        [R("delete_channel"), R("delete_channel", channel_id="{target}")],
        len,
        R("list_guild_channels"),
    ),
    Limit(
        "moderation.undo.revert_channels restore_channel MAX_GUILD_CHANNELS",
        2,
        UNDO,
        [R("delete_channel", given="target")],
        len,
        R("list_guild_channels"),
    ),
    Limit(
        "moderation.undo.revert_channels _category_has_room MAX_CHANNELS_PER_CATEGORY",
        2,
        UNDO,
        [R("bulk_update_guild_channels", MOVES, by="owner"), R("delete_channel")],
        children,
        R("list_guild_channels"),
    ),
    Limit(
        "moderation.undo.revert_channels revert_overwrite MAX_CHANNEL_OVERWRITES",
        2,
        UNDO,
        [OWNERS_OVERWRITES, R("delete_channel_permission_overwrite")],
        length("permission_overwrites"),
        R("get_channel"),
    ),
    Limit(
        "moderation.undo.revert_roles restore_role MAX_GUILD_ROLES",
        3,
        UNDO,
        [R("delete_guild_role")],
        len,
        R("list_guild_roles"),
    ),
    Limit(
        "moderation.undo.restore_members rejoin_threads MAX_MEMBERS_PER_THREAD",
        2,
        R("undo_my_actions", {"action_type": 20, "user_ids": ["{member}"]}),
        [ADD_TO_THREAD, R("delete_guild_member")],
        len,
        THREAD_MEMBERS,
    ),
    # Users
    Limit(
        "users.notes update_note MAX_NOTES", 2, R("update_note", user_id="{owner}", given="noted")
    ),
    *(
        Limit(f"users.relationships {function} MAX_RELATIONSHIPS", 2, last, before)
        for function, *before, last in [
            ("_validate_friend_request", befriend("user", "owner"), befriend("user", "member")),
            ("_validate_friend_request", befriend("owner", "member"), befriend("user", "member")),
            (
                "_accept_request",
                R("get_my_user", given="friend"),
                befriend("member", "user"),
                befriend("user", "member"),
            ),
            (
                "_accept_request",
                R("get_my_user", given="friend"),
                befriend("user", "member"),
                befriend("member", "user"),
            ),
            ("_block", befriend("user", "owner", type=2), befriend("user", "member", type=2)),
        ]
    ),
    Limit(
        "users.auth.passkeys create_passkey MAX_PASSKEYS",
        2,
        R("create_passkey", NEW_PASSKEY, given="passkey"),
    ),
    Limit(
        "users.auth.passkey_protocol verify_registration MAX_ID_BYTES",
        16,
        R("create_passkey", NEW_PASSKEY),
    ),
    Limit(
        "users.settings add_favorite_channel MAX_FAVORITE_CHANNELS",
        2,
        R("add_favorite_channel", channel_id="{target}"),
        [R("add_favorite_channel")],
    ),
    Limit("users.settings update_proto_settings MAX_PROTO_BYTES", 1, R("update_proto_settings")),
    Limit(
        "users.settings _apply_patch MAX_OVERRIDES",
        2,
        R("update_notification_settings", {"channel_overrides": {"{target}": {"muted": True}}}),
        [R("update_notification_settings", MUTED)],
    ),
    Limit(
        "users.voice_remotes create_voice_remote_code MAX_REMOTES",
        2,
        R("create_voice_remote_code", given="remote"),
    ),
    Limit(
        "users.voice_remotes send_voice_remote_signal MAX_SIGNAL_AGE_MS",
        5000,
        R("send_voice_remote_signal", {"token": "{pairing.token}", "sent_at_ms": NOW_MS - 5000}),
        count=lambda receipt: 4999 + receipt["on_time"],
    ),
    Limit("users.image_conversion convert_image MAX_IMAGE_BYTES", IMAGE_BYTES, R("convert_image")),
    *(
        Limit(
            "users.gateway request_guild_members MAX_REQUESTED_MEMBERS",
            2,
            R("request_guild_members", IN_GUILD | body, **IN_GUILD),
            count=length(key),
        )
        for body, key in [
            (BOTH, "user_ids"),
            ({"query": "u"}, "user_ids"),
            ({"query": "u", "limit": 5}, "user_ids"),
            ({"user_ids": [5, 6]}, "not_found"),
        ]
    ),
    Limit(
        "users.gateway sanitize_nonce MAX_NONCE_BYTES",
        2,
        R("request_guild_members", IN_GUILD | BOTH | {"nonce": "é"}, **IN_GUILD),
        count=lambda chunk: 1 + bool(chunk["nonce"]),
    ),
    Limit(
        "notifications.saved_messages save_message MAX_SAVED_MESSAGES",
        2,
        R("save_message", message_id="{poll}", given="saved"),
    ),
    Limit(
        "notifications.push.devices register_device MAX_DEVICES",
        3,
        R("register_device"),
        [R("register_device", {"token": token}) for token in "yz"],
        length("devices"),
        R("list_devices"),
    ),
    # Webhooks and bots
    twice("webhooks.webhooks add_webhook MAX_WEBHOOKS_PER_GUILD", R("create_webhook")),
    twice(
        "webhooks.webhooks require_can_add_webhook MAX_WEBHOOKS_PER_CHANNEL", R("create_webhook")
    ),
    Limit("webhooks.webhooks require_can_add_webhook MAX_WEBHOOKS_PER_CHANNEL", 2, FOLLOW),
    Limit(
        "webhooks.webhooks require_can_add_webhook MAX_WEBHOOKS_PER_CHANNEL",
        1,
        R("update_webhook", {"channel_id": "{target}"}),
    ),
    Limit(
        "webhooks.feeds.manage create_feed MAX_FEEDS_PER_GUILD", 2, OTHER_FEED, [R("create_feed")]
    ),
    Limit(
        "webhooks.feeds.manage create_feed MAX_WEBHOOKS_PER_GUILD",
        2,
        OTHER_FEED,
        [R("create_feed")],
    ),
    Limit("webhooks.followers add_follower MAX_WEBHOOKS_PER_GUILD", 2, FOLLOW),
    Limit("bots.application_emojis create_application_emoji MAX_APPLICATION_EMOJIS", 2, APP_EMOJI),
    Limit(
        "bots.application_emojis create_application_emoji MAX_EMOJI_BYTES", IMAGE_BYTES, APP_EMOJI
    ),
    Limit(
        "bots.commands.registration _check_limits MAX_COMMANDS_BY_TYPE",
        2,
        R("create_application_command", given="command", **OF_BOT),
    ),
    Limit("oauth.installs _check_limits MAX_GUILD_MEMBERS", 4, INSTALL),
    Limit("oauth.installs _check_limits MAX_INTEGRATIONS", 2, INSTALL),
    Limit("oauth.installs _build_managed_role MAX_GUILD_ROLES", 4, INSTALL),
    Limit(
        "oauth.integrations list_guild_integrations MAX_LISTED_INTEGRATIONS",
        2,
        R("list_guild_integrations"),
        [INSTALL],
        len,
    ),
]
