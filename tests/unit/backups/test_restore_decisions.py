"""Somebody has decided, for each table, column and setting, whether a restore may revert it."""

import sqlite3
from contextlib import closing

import msgspec

from hearth.config.stored_settings import EDITABLE_SETTINGS, get_setting_field
from hearth.core.backups.stricter import COLUMNS, SETTINGS
from hearth.store.backups.choices import CHOICES, REPLACED
from hearth.store.backups.comparison import COMPARED
from hearth.store.metadata.schema import TABLES
from tests.support.memory_metadata import new_database

HINT = (
    "If it decides access, keep its newer state in hearth/core/backups/stricter.py or"
    " hearth/store/backups/choices.py. Otherwise, list it in this file."
)

TABLES_FROM_THE_BACKUP = {
    "another step of the restore handles it": """
        erasures objections retention_rules operator_log cursors attachments audit_log
    """,
    "it follows the row that it belongs to": """
        token_uses device_uses scheduled_logins interactions ephemeral_messages
        onboarding_answers kept_members kept_blobs kept_titles kept_messages webhook_uses
        thread_counts emoji_images upload_parts report_authors report_files vanity_addresses copies
        crossposts open_polls message_locations pages page_versions guest_visits
    """,
    "it grants and reveals nothing": """
        read_states pin_acks dismissed_mentions saved_messages notification_decisions digests
        known_devices used_challenges uploads visits stream_positions waiting_users mentions
        attendances application_emojis alerts figures outbox receipts request_logs
        file_senders _sqlite_migrations
    """,
    "only its owner gets a link to it": "harvests guild_exports",
    "it only signs tokens for other services": "signing_keys",
    "it is a community's content or record": """
        emojis stickers sounds arrivals former_names member_flags appeals moderator_notes reports
        moderator_actions ban_sweeps deleted_channels scheduled_events moderation_notices
    """,
    "it is an import's progress, and a restore pauses the bridge": """
        imports import_cursors imported_things imported_pages origins former_access claims
        claim_requests author_sweeps bridge_changes bridge_pairs bridge_streams bridge_titles
    """,
}

OTHER_COLUMNS = {
    "guilds": {
        "has a step of its own": "owner_id greeting_inherited",
        "decides no access": """
            name icon description afk_channel_id afk_timeout system_channel_id system_channel_flags
            rules_channel_id default_message_notifications preferred_locale nsfw_level splash
            public_updates_channel_id safety_alerts_channel_id premium_progress_bar_enabled banner
            discovery_splash home_header raid_counts_from_ms greeting_text greeting_channel_id
            greeting_sender_id issue_url contact_channel_id contact_role_id
        """,
        "names an invite, which has its own row": "widget_code",
    },
    "roles": {
        "has a step of its own": "position bot_id managed",
        "decides no access": """
            guild_id name color secondary_color tertiary_color hoist icon unicode_emoji flags
        """,
    },
    "channels": {
        "has a step of its own": "published publish_apps archive_invite bridge owner_id",
        "never changes who is let in": "guild_id type parent_id pair",
        "decides no access": """
            name position topic bitrate rtc_region video_quality_mode default_auto_archive_duration
            default_thread_rate_limit_per_user flags icon nicks available_tags default_reaction_id
            default_reaction_name default_sort_order default_forum_layout default_tag_setting
            archived auto_archive_duration archive_changed_ms created_at_ms name_words applied_tags
            renamed_by renamed_in_public bridged_title_ms contact questions answer_id answer_post_id
        """,
    },
    "members": {
        "has a step of its own": "roles",
        "decides no access": "joined_at_ms nick",
        "never changes": "guest_channel_id guest_host_id",
    },
    "accounts": {
        "has a step of its own": "operator",
        "decides no access": "locale accent_color claim",
    },
    "welcomes": {
        "has a step of its own": "form_description form_fields form_changed_at_ms",
        "decides no access": """
            description channels onboarding_mode default_channel_ids guide_enabled guide_message
            guide_author_ids first_steps resources
        """,
    },
    "role_menus": {
        "has a step of its own": "author_id",
        "decides no access": "channel_id has_buttons",
    },
    "automod_rules": {"decides no access": "guild_id creator_id editor_id name trigger_type"},
    "command_permissions": {"decides no access": "application_id command_id"},
}
"""The remaining columns of the tables that are merged column by column."""

SETTINGS_FROM_THE_BACKUP = (
    *("server.", "tls.", "backups.", "updates.", "limits.", "interactions.", "moderation."),
    *("media.file_bytes", "media.user_bytes", "media.guild_bytes", "media.sticker_packs"),
    *("gifs.provider", "gifs.client_key", "gifs.api_key", "push.contact"),
    *("mail.server", "mail.port", "mail.tls", "mail.user", "mail.password", "mail.sender"),
    *("voice.addresses", "voice.public_", "voice.stun", "voice.turn"),
    *("voice.viewer_kbps", "voice.upload_kbps"),
)
"""Prefixes of the settings that let nobody in. An alert names those that go back."""


def words(by_reason: dict[str, str]) -> set[str]:
    return {name for names in by_reason.values() for name in names.split()}


def test_every_table_is_decided() -> None:
    with closing(sqlite3.connect(":memory:")) as sql:
        sql.deserialize(new_database())
        query = "SELECT name FROM sqlite_schema WHERE type = 'table'"
        tables = {name for (name,) in sql.execute(query)}
    kept = {*COMPARED, *(choice.table for choice in CHOICES)}
    assert tables - kept == words(TABLES_FROM_THE_BACKUP), HINT


def test_every_column_of_a_merged_table_is_decided() -> None:
    assert COLUMNS.keys() <= OTHER_COLUMNS.keys()
    for table in (table for table in TABLES if table.name in OTHER_COLUMNS):
        kept = {*table.key, *COLUMNS.get(table.name, ())}
        kept |= {each.column for each in REPLACED if each.table == table.name}
        for choice in CHOICES:
            if choice.table == table.name:
                kept |= {*choice.columns.split()}
        assert {*table.columns} - kept == words(OTHER_COLUMNS[table.name]), HINT


def test_every_console_setting_is_decided() -> None:
    rest = [name for name in EDITABLE_SETTINGS if not name.startswith(SETTINGS_FROM_THE_BACKUP)]
    defaults = {name: msgspec.to_builtins(get_setting_field(name).default) for name in rest}
    expected = {name: setting.default for name, setting in SETTINGS.items()}
    assert msgspec.json.decode(msgspec.json.encode(defaults)) == expected, HINT
