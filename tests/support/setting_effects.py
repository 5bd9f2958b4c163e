"""Whether each setting in the API has an effect. COMPATIBILITY.md lists the inert ones."""

from typing import NamedTuple


class Effects(NamedTuple):
    """The fields of one operation's body, separated by spaces."""

    effective: str
    """Fields that are applied or displayed, other than `CHANNEL_SETTINGS` and `GUILD_SETTINGS`."""
    inert: dict[str, str] | None = None
    """By the reason why they are accepted and do nothing."""


UNSCANNED = "Files are not scanned."
OTHER_CLIENTS = "Stored for other clients. The web client ignores it."
NO_FEATURE = "Hearth lacks the feature."

SETTINGS = {
    "update_guild": Effects(
        "name description icon banner home_header public_updates_channel_id "
        "safety_alerts_channel_id afk_channel_id system_channel_id features rules_channel_id "
        "owner_id password",
        {
            UNSCANNED: "explicit_content_filter",
            NO_FEATURE: "premium_progress_bar_enabled",
            "Use `rtc_region` of a voice channel.": "region",
            OTHER_CLIENTS: "splash discovery_splash",
        },
    ),
    "set_guild_mfa_level": Effects("level"),
    "update_guild_widget_settings": Effects("enabled channel_id"),
    "update_channel": Effects(
        "name icon position parent_id type permission_overwrites owner available_tags "
        "applied_tags flags auto_archive_duration archived locked invitable "
        "default_reaction_emoji archive_consent"
    ),
    "update_guild_role": Effects(
        "name color colors icon unicode_emoji permissions hoist mentionable"
    ),
    "update_guild_emoji": Effects("name roles"),
    "create_channel_invite": Effects(
        "target_type target_user_id max_age max_uses temporary unique target_users_file role_ids "
        "target_user_ids flags"
    ),
    "put_guilds_onboarding": Effects(
        "default_channel_ids prompts enabled",
        {"Onboarding needs no minimum number of channels.": "mode"},
    ),
    "update_stage_instance": Effects("topic privacy_level"),
    "update_application": Effects(
        "name description icon bot_public bot_require_code_grant redirect_uris flags "
        "interactions_endpoint_url install_params integration_types_config",
        {"There is no application directory.": "cover_image tags custom_install_url"},
    ),
    "update_application_command": Effects(
        "name name_localizations description description_localizations options "
        "default_member_permissions dm_permission contexts nsfw integration_types "
        "default_permission"
    ),
    "update_user_settings": Effects(
        "custom_status status guild_folders guild_checklists gif_consent locale_confirmed locale "
        "last_channel_id encryption_hint_seen "
        "restricted_guilds default_guilds_restricted friend_source_flags favorite_channels "
        "favorite_emojis",
        {
            UNSCANNED: "explicit_content_filter",
            NO_FEATURE: "allow_accessibility_detection contact_sync_enabled disable_games_tab "
            "detect_platform_accounts friend_discovery_flags "
            "native_phone_integration_enabled stream_notifications_enabled "
            "view_nsfw_commands view_nsfw_guilds",
            "A passkey always works for logging in.": "passwordless",
            OTHER_CLIENTS: "afk_timeout animate_emoji animate_stickers convert_emoticons theme "
            "developer_mode enable_tts_command gif_auto_play guild_positions "
            "timezone_offset inline_attachment_media inline_embed_media "
            "message_display_compact render_embeds render_reactions show_current_game",
        },
    ),
    "update_notification_settings": Effects(
        "message_notifications muted mute_config suppress_everyone suppress_roles mobile_push "
        "channel_overrides mute_scheduled_events hide_muted_channels",
        {NO_FEATURE: "notify_highlights", OTHER_CLIENTS: "flags"},
    ),
    "update_notification_preferences": Effects(
        "keywords delay_s quiet_hours time_zone allowed_user_ids show_text mail automatic_time_zone"
    ),
}

INERT_PERMISSIONS = (
    "USE_EMBEDDED_ACTIVITIES",
    "USE_EXTERNAL_APPS",
    "VIEW_CREATOR_MONETIZATION_ANALYTICS",
    "VIEW_GUILD_INSIGHTS",
)

INERT_PARTS = (
    ("update_guild", "`system_channel_flags`, except `SUPPRESS_JOIN_NOTIFICATIONS`", NO_FEATURE),
    ("update_guild_role", "`secondary_color` and `tertiary_color` in `colors`", OTHER_CLIENTS),
    ("update_guild_role", ", ".join(f"`{name}`" for name in INERT_PERMISSIONS), NO_FEATURE),
    ("update_notification_settings", "`collapsed` and `flags` of a channel", OTHER_CLIENTS),
    ("create_channel_invite", "`temporary`, if joins need approval", "An approval is permanent."),
    ("set_guild_mfa_level", "`level`, for bots", "Only people need a second factor."),
    ("create_my_guild", "`icon` of `roles`", "Set it with `update_guild_role`."),
    ("create_message", "`tts`", OTHER_CLIENTS),
    (
        "create_message",
        "`EPHEMERAL` in `flags`",
        "As on Discord, only interaction responses have it.",
    ),
)
"""Flags and nested fields without an effect: operation, part, reason."""


def inert_section() -> str:
    """Return the section of COMPATIBILITY.md."""
    rows = [
        (operation, ", ".join(f"`{field}`" for field in sorted(fields.split())), reason)
        for operation, effects in SETTINGS.items()
        for reason, fields in (effects.inert or {}).items()
    ]
    return (
        "## Inert settings\n\nHearth accepts these settings so that existing programs work, but "
        "they have no effect, and the\nweb client does not offer them. The same holds when an "
        "object is created.\n\n| Operation | Settings | Reason |\n|---|---|---|\n"
    ) + "".join("| `{}` | {} | {} |\n".format(*row) for row in sorted([*rows, *INERT_PARTS]))
