"""How Hearth differs from discord-api-types. Names are separated by spaces, and `*` is a wildcard.

`test_api_types.py` derives everything else from the source, and COMPATIBILITY.md prints the list.
"""

CHANGE_LOG_READ_UNTIL = "December 23, 2026"
"""The date of the newest entry in Discord's change log that this list accounts for."""

BUILT_BY_HAND = {
    "actions/bots/interactions/create.py": """
        APIBaseInteraction API*InteractionData APIModalSubmission""",
    "actions/bots/interactions/payloads.py": "APIBaseInteraction APIInteraction*",
    "actions/guilds/channels.py": "APIAuditLogOptions",
    "actions/messages/automod_actions.py": "APIAuditLogOptions",
    "actions/moderation/prune.py": "APIAuditLogOptions",
    "actions/oauth/authorize.py": "RESTOAuth2*QueryResult",
    "actions/voice/states.py": "APIAuditLogOptions",
    "core/bots/components/serialization.py": "APIFileComponent APIUnfurledMediaItem",
    "core/bots/components/submissions.py": "APIModalSubmit*",
    "actions/messages/search.py": "APIMessageSearch*",
    "core/**/events.py": "Gateway*DispatchData GatewayThread*",
    "core/messages/models.py": "APIUserWithMember",
    "net/gateway/*.py": """
        GatewayReady* GatewayGuildCreate* GatewayGuildMembers* GatewayHello* GatewayIdentify*
        GatewayRateLimited* GatewayPresenceClientStatus""",
}
"""Modules that write or read fields without a Struct, and the types that have these fields."""

NOT_SUPPORTED = {
    "Channels have no spoiler gate, so this flag is refused.": "ChannelFlags.IsSpoilerChannel",
    "Hidden channels are omitted, not obfuscated (November 16, 2026).": """
        ChannelFlags.ChannelObfuscated""",
    "Authorization responses have no `iss` (October 14, 2026), because libraries would expect "
    "Discord's. There is no implicit grant.": "RESTOAuth2ImplicitAuthorizationURLFragmentResult.*",
    "There are no application identities, linked roles or connections.": """
        APIApplicationIdentity* REST*ApplicationIdentit* *identities/* APIConnection.*
        APIApplicationRoleConnection* RESTPut*RoleConnection*""",
    "There are no purchases or subscriptions.": """
        APIEntitlement.* REST*Entitlement* ENTITLEMENT_* APISKU.* APISubscription.* SUBSCRIPTION_*
        APIApplication.primary_sku_id APIApplication.slug APIMessageRoleSubscriptionData.*
        APIBaseMessageNoChannel.role_subscription_data InteractionResponseType.PremiumRequired
        APIRoleTags.available_for_purchase APIRoleTags.subscription_listing_id
        APIRoleTags.premium_subscriber AuditLogEvent.CreatorMonetization*""",
    "There are no activities or games.": """
        APIActivity* APIMessageActivity.* APIBaseMessageNoChannel.activity *.target_application
        APIBaseMessageNoChannel.application *.handler *.activity_instance *.activity_instance_id
        ApplicationCommandType.PrimaryEntryPoint InteractionResponseType.LaunchActivity
        ComponentType.ContentInventoryEntry APIGuildWidgetMember.activity""",
    "Applications have no teams, event webhooks, support guild or legal links.": """
        APITeam* APIWebhookEvent* APIApplication.event_webhooks_types APIApplication.guild
        APIApplication.guild_id APIApplication.privacy_policy_url
        APIApplication.terms_of_service_url""",
    "Integrations are always bots.": """
        APIGuildIntegration.* APIAuditLogOptions.integration_type APIRoleTags.guild_connections
        APIRoleTags.integration_id""",
    "There are no cosmetics, shared themes, super reactions, clips or standard stickers.": """
        APIAvatarDecorationData.* APICollectibles.* APINameplateData.* APIUserPrimaryGuild.*
        *.avatar_decoration *.avatar_decoration_data *.collectibles APIMessageSharedClientTheme.*
        *.shared_client_theme *.burst_colors *.animation_id *.animation_type APIAttachment.clip_*
        APIAttachment.application APISticker.pack_id APISticker.sort_value APIStickerPack.*""",
    "These belong to Discord's own services and clients.": """
        ChannelType.GuildDirectory APIGuild.hub_type APIUser.system APIGroupDMChannel.*
        APIIncidentsData.dm_spam_detected_at GatewayPresenceClientStatus.vr
        GatewayIdentifyProperties.device
        ChannelFlags.ActiveChannelsRemoved ChannelFlags.ClydeAI ChannelFlags.GuildFeedRemoved
        ChannelFlags.IsGuildResourceChannel ChannelFlags.IsScheduledForDeletion
        ChannelFlags.IsSpam RESTPostAPIGuildsJSONBody.premium_progress_bar_enabled""",
    "Discord has deprecated these.": """
        APIApplicationCommand.default_permission APIBaseMessageNoChannel.stickers APISticker.asset
        APIInvite.stage_instance APIInviteStageInstance.* APIMessageInteraction.member
        PUT:/applications/{}/guilds/{}/commands/permissions""",
    "These optional fields and events are never sent.": """
        APIAttachment.ephemeral APIBaseMessageNoChannel.mention_channels
        APIBaseMessageNoChannel.position APIBaseMessageNoChannel.resolved APIEmbed.flags
        APIPartialGuild.welcome_screen APIUnfurledMediaItem.loading_state *.icon_hash
        GUILD_SOUNDBOARD_SOUNDS_UPDATE""",
    "A bot's join message doesn't name who added it (November 30, 2026).": """
        APIBaseMessageNoChannel.actor""",
    "There is no device flow, which Discord's Social SDK uses on consoles (March 17, 2025).": """
        POST:/oauth2/device/authorize RESTPostOAuth2Device*""",
    "There are no lobbies.": "APILobby* REST*Lobby*",
    "Link previews have no components (October 5, 2026) or audio player (November 23, 2026).": """
        APIEmbed.components APIEmbed.audio""",
    "Media isn't scanned (October 28, 2026).": "APIUnfurledMediaItem.content_scan_metadata",
    "A move is logged as an update of each channel or role, with its positions "
    "(October 29, 2026).": """
        AuditLogEvent.ChannelPositionUpdate AuditLogEvent.RolePositionUpdate""",
    "These changes are logged as updates of the onboarding or of the guide.": """
        AuditLogEvent.OnboardingPrompt* AuditLogEvent.OnboardingCreate
        AuditLogEvent.HomeSettingsCreate""",
    "Applications are always installed in a guild.": "RESTOAuth2*Query.integration_type",
}
"""Fields, enum values, events and routes that Hearth lacks, by reason.

A recent feature has the date of its release, and an unreleased one the date of that check.
"""

SUPPORTED_ELSEWHERE = {
    "Activities are passed on as they arrive.": "GatewayActivity*",
    "The web client reads these from the authorization link.": """
        RESTOAuth2*Query.prompt RESTOAuth2*Query.guild_id RESTOAuth2*Query.disable_guild_select""",
    "The list of a user's guilds has these.": "APIGuild.owner APIGuild.permissions",
    "A file is a part of the form, not a field.": "RESTPostAPIGuildStickerFormDataBody.file",
    "Both kinds of token are always looked up.": "*.token_type_hint",
    "No flag is set.": "ChannelFlags.None GatewayIntentBits.None",
    "These have their own constants.": "ChannelFlags.Pinned InteractionResponseType.Pong",
}
"""What Hearth supports in a way that the comparison can't see."""
