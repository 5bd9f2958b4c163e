"""What an import does with each field and flag of Discord's guilds, channels, roles and members.

`test_api_types.py` fails on a name of discord-api-types that isn't listed here. If it restricts
access or visibility, keep it or name its loss, and add a case to `test_restrictions.py`.
Names are separated by spaces, and a field has no type, because types share them.
"""

TYPES = """
    APIGuild APIIncidentsData APIGuildMember APIRole APIRoleTags APIEmoji APISticker APIOverwrite
    APIChannelBase APISlowmodeChannel APISortableChannel APITextBasedChannel APIPinChannel
    APIGuildChannel APIGuildTextChannel APITextChannel APINewsChannel APIGuildCategoryChannel
    APIVoiceChannelBase APIGuildVoiceChannel APIGuildStageVoiceChannel APIThreadChannel
    APIThreadMetadata APIThreadOnlyChannel APIGuildForumChannel APIGuildMediaChannel
    APIGuildForumTag"""
"""Invites, AutoMod rules, onboarding and events are left out whole, which every import says."""

ENUMS = "GuildFeature ChannelFlags GuildMemberFlags RoleFlags AttachmentFlags EmbedFlags"

KEPT = """
    allow deny permissions permission_overwrites position roles type parent_id nsfw nsfw_level
    rate_limit_per_user default_thread_rate_limit_per_user user_limit available_tags moderated
    thread_metadata archived locked invitable mentionable
    GuildFeature.PruneRequiresAdmin ChannelFlags.RequireTag ChannelFlags.HideMediaDownloadOptions
    AttachmentFlags.IsSpoiler"""

NAMED = {
    "settings_left_out": """
        mfa_level incidents_data invites_disabled_until dms_disabled_until
        GuildFeature.InvitesDisabled GuildFeature.MemberVerificationGateEnabled""",
    "restriction_unsupported": """
        explicit_content_filter verification_level ChannelFlags.ChannelObfuscated""",
    "channel_spoiler": "ChannelFlags.IsSpoilerChannel",
    "member_restrictions": """
        mute deaf pending GuildMemberFlags.IsGuest GuildMemberFlags.AutomodQuarantinedBio
        GuildMemberFlags.AutomodQuarantinedUsernameOrGuildNickname
        GuildMemberFlags.AutoModQuarantinedGuildTag""",
    "sensitive_media": """
        AttachmentFlags.ContainsExplicitContent AttachmentFlags.ContainsGoreContent
        AttachmentFlags.ContainsSelfHarmContent EmbedFlags.ContainsExplicitContent
        EmbedFlags.ContainsGoreContent EmbedFlags.ContainsSelfHarmContent""",
    "role_of_bot": """
        managed tags bot_id integration_id guild_connections premium_subscriber
        subscription_listing_id available_for_purchase""",
    "bot_settings_left_out": "communication_disabled_until GuildFeature.AutoModeration",
    "command_permissions_left_out": "GuildFeature.ApplicationCommandPermissionsV2",
}
"""Restrictions that an import loses, by the reason that it reports."""

UNRESTRICTING = {
    "Their values are listed one by one.": "features flags",
    "Identity, appearance and counts.": """
        id guild_id owner_id application_id user member name nick description topic icon icon_hash
        banner splash discovery_splash avatar avatar_decoration_data collectibles color colors hoist
        unicode_emoji emojis stickers animated require_colons asset format_type pack_id sort_value
        emoji_id emoji_name applied_tags owner joined_at premium_since create_timestamp
        archive_timestamp last_message_id last_pin_timestamp member_count message_count
        total_message_sent approximate_member_count approximate_presence_count
        dm_spam_detected_at raid_detected_at""",
    "Preferences.": """
        afk_channel_id afk_timeout default_message_notifications preferred_locale region rtc_region
        public_updates_channel_id rules_channel_id safety_alerts_channel_id system_channel_flags
        system_channel_id premium_progress_bar_enabled welcome_screen bitrate video_quality_mode
        auto_archive_duration default_auto_archive_duration default_forum_layout
        default_reaction_emoji default_sort_order""",
    "They widen access, and are off after an import.": """
        vanity_url_code widget_channel_id widget_enabled hub_type
        GuildMemberFlags.BypassesVerification""",
    "Discord's own quotas.": """
        max_members max_presences max_stage_video_channel_users max_video_channel_users
        premium_subscription_count premium_tier available""",
    "Perks, listings and alerts.": " ".join(
        f"GuildFeature.{name}"
        for name in """
        AnimatedBanner AnimatedIcon Banner Community CreatorMonetizableProvisional CreatorStorePage
        DeveloperSupportServer Discoverable EnhancedRoleColors Featurable GuestsEnabled GuildTags
        HasDirectoryEntry Hub InviteSplash LinkedToHub MonetizationEnabled MoreSoundboard
        MoreStickers News Partnered PinPermissionMigrationComplete PreviewEnabled PrivateThreads
        RaidAlertsDisabled RelayEnabled RoleIcons RoleSubscriptionsAvailableForPurchase
        RoleSubscriptionsEnabled Soundboard TicketedEventsEnabled VanityURL Verified VIPRegions
        WelcomeScreenEnabled""".split()  # noqa: SIM905
    ),
    "They describe an object, or change how Discord's clients show it.": """
        ChannelFlags.GuildFeedRemoved ChannelFlags.Pinned ChannelFlags.ActiveChannelsRemoved
        ChannelFlags.IsSpam ChannelFlags.IsGuildResourceChannel ChannelFlags.ClydeAI
        ChannelFlags.IsScheduledForDeletion GuildMemberFlags.DidRejoin RoleFlags.InPrompt
        GuildMemberFlags.CompletedOnboarding GuildMemberFlags.StartedOnboarding
        GuildMemberFlags.StartedHomeActions GuildMemberFlags.CompletedHomeActions
        GuildMemberFlags.DmSettingsUpsellAcknowledged AttachmentFlags.IsClip
        AttachmentFlags.IsThumbnail AttachmentFlags.IsRemix AttachmentFlags.IsAnimated
        EmbedFlags.IsContentInventoryEntry""",
}
