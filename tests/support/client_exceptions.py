"""What the API offers and the web client deliberately doesn't, by reason.

`test_web_contract.py` derives everything else from the source. Names are separated by spaces.
Inert and unsupported fields need no entry here.
"""

OPERATIONS_LEFT_OUT = {
    "A bot manages its own application, commands and responses.": """
        get_my_application get_my_oauth2_application update_my_application get_bot_gateway
        create_application_command update_application_command delete_application_command
        bulk_set_application_commands create_guild_application_command
        update_guild_application_command delete_guild_application_command
        bulk_set_guild_application_commands create_interaction_response""",
    "For programs that hold a webhook's token.": """
        execute_webhook execute_slack_compatible_webhook execute_github_compatible_webhook
        get_webhook_by_token update_webhook_by_token delete_webhook_by_token get_webhook_message
        update_webhook_message delete_webhook_message get_original_webhook_message
        update_original_webhook_message delete_original_webhook_message""",
    "For the companion, which sees the games.": "set_voice_remote_activity",
    "For OAuth2 applications.": """
        create_oauth2_token revoke_oauth2_token get_my_oauth2_authorization get_public_keys
        get_openid_connect_userinfo add_guild_member""",
    "The gateway delivers the same data.": """
        get_guild list_guild_channels list_guild_roles get_guild_role get_guild_emoji
        get_guild_sticker get_stage_instance get_self_voice_state get_voice_state get_call
        get_my_guild_member list_guild_members list_my_guilds list_private_channels
        list_notes get_note list_relationships get_mention_count""",
    "The client has the item from a list or message.": """
        get_application get_application_emoji get_application_command get_sticker get_sticker_pack
        get_guild_application_command get_guild_application_command_permissions get_guild_ban
        get_guild_scheduled_event count_guild_scheduled_event_users
        get_thread_member get_guild_soundboard_sound""",
    "The client uses it through a URL that the scanner can't resolve.": """
        download_harvest download_guild_export get_guild_widget_png download_calendar""",
    "The gateway is at the page's own origin.": "get_gateway",
    "Only other clients read this state.": """
        get_proto_settings update_proto_settings ack_pins delete_ack""",
    "The client uses ack_bulk, which it can undo.": "ack_guild",
    "It has no effect, because the server places calls.": "update_call",
    "To change who can accept an invite, revoke it and create another.": """
        get_invite_target_users get_invite_target_users_job_status update_invite_target_users
        add_invite_target_user remove_invite_target_user bulk_add_invite_target_users
        bulk_remove_invite_target_users""",
}

EQUIVALENTS = {
    "act_on_guild_members": "bulk_ban_users_from_guild",
    "create_pin": "deprecated_create_pin",
    "delete_guild_by_post": "delete_guild",
    "delete_pin": "deprecated_delete_pin",
    "get_ways_in": "list_passkeys",
    "list_guild_bots": "list_guild_integrations",
    "list_guild_voice_regions": "list_voice_regions",
    "list_pins": "deprecated_list_pins",
    "list_prunable_members": "preview_prune_guild",
    "move_guild_role": "bulk_update_guild_roles",
    "start_passkey_login": "start_passkey_autofill",
    "thread_search": "list_public_archived_threads list_private_archived_threads "
    "list_my_private_archived_threads get_active_guild_threads",
    "update_my_guild_member": "update_my_nick",
    "update_my_user": "update_my_profile",
    "update_notification_settings": "update_all_notification_settings",
    "view_guild_as": """
        explain_channel_permission get_guild_member_permissions get_guild_role_permissions
        get_channel_member_permissions get_channel_role_permissions""",
}
"""Operations that the client does use, each with the others that serve the same purpose."""

_SEARCH = "global_search guild_search channel_search"
_AUTOMOD = "create_auto_moderation_rule update_auto_moderation_rule dry_run_auto_moderation_rule"
_EVENTS = "create_guild_scheduled_event update_guild_scheduled_event"

FIELD_SOURCES = {
    "actions/messages/send.ts": "create_thread schedule_message",
    "core/bots/commandValues.ts": "create_interaction",
    "core/community/planned.ts": _EVENTS,
    "core/guilds/channels/privacy.ts": "dry_run_permissions",
    "core/messages/editor/shorthand.ts": "create_message create_thread",
    "core/guilds/folders.ts": "update_user_settings",
    "core/messages/gifs/gif.ts": "add_favorite_gif add_recent_gif",
    "core/messages/media/crop.ts": "convert_image",
    "core/messages/search.ts": _SEARCH,
    "core/moderation/automod.ts": _AUTOMOD,
    "parts/guilds/channels/EditChannel.tsx": "dry_run_permissions",
    "parts/threads/forum/ThreadSettings.tsx": "update_channel",
    "parts/moderation/members/ViewAs.tsx": "view_guild_as",
    "parts/moderation/retention/RetentionEditor.tsx": """
        preview_guild_retention preview_channel_retention preview_server_retention
        set_guild_retention set_channel_retention set_server_retention""",
    "parts/threads/forum/Forum.tsx": "thread_search",
    "parts/messages/answers/ChooseAnswer.tsx": "thread_search",
    "parts/users/SetStatus.tsx": "update_user_settings",
    "parts/webhooks/WebhookForm.tsx": "create_webhook update_webhook",
    "views/bots/applications/Commands.tsx": "update_application",
    "views/bots/applications/General.tsx": "update_application",
    "views/bots/applications/Install.tsx": "update_application",
    "views/bots/applications/OAuth.tsx": "update_application",
    "views/guilds/automations/FeedDialog.tsx": "create_feed update_feed",
    "views/imports/Checked.tsx": "steer_import",
    "views/moderation/Members.tsx": "find_guild_members",
}
"""Files that write an operation's fields, but neither make the request nor call its function."""

EDITED_LATER = {
    "create_guild_from_template": "update_guild",
    "create_guild_emoji": "update_guild_emoji",
    "create_my_guild": "update_guild update_guild_role update_channel",
    "create_guild_channel": "update_channel",
    "create_guild_role": "update_guild_role",
    "create_thread": "update_channel",
    "create_thread_from_message": "update_channel",
}
"""Creation dialogs are short. The other fields count as offered if they can be edited afterward."""

FIELDS_LEFT_OUT = {
    "For bots and OAuth2 applications.": {
        "create_message update_message": "embeds components",
        "create_thread": "message.embeds message.components",
        "create_dm": "access_tokens nicks",
        "add_group_dm_user": "access_token nick",
        "list_application_commands list_guild_application_commands": "with_localizations",
    },
    "For the CLI. The console's list names each restriction's community.": {
        "list_kept_restrictions decide_kept_restrictions": "guild"
    },
    "For the companion, which sees the games.": {"pair_voice_remote": "sets_activity"},
    "The client does the same through another field or operation.": {
        "create_dm": "recipient_id",
        "search_guild_members": "match_part",
        "update_user_settings": "locale_confirmed favorite_channels",
        "create_message schedule_message": "attachments.is_spoiler",
        "create_thread": "message.attachments.is_spoiler",
        "ban_user_from_guild": "delete_message_days",
        "update_guild_member": "roles",
        "update_channel": "position",
        "update_application": "integration_types_config description.default",
        "create_guild_role update_guild_role": "colors",
        "create_my_guild": "roles.colors channels.position",
        "create_stage_instance": "guild_scheduled_event_id",
        _EVENTS: "recurrence_rule.by_year_day",
        "create_guild_scheduled_event": "recurrence_rule.count",
    },
    "A technical detail whose default is right.": {
        "ack_message": "last_viewed",
        "ack_bulk": "read_states.read_state_type",
        "create_channel_invite": "unique",
        "create_message": "poll.layout_type message_reference.guild_id",
        "get_user_profile": "with_mutual_guilds with_mutual_friends_count",
        "invite_resolve": "with_expiration target_channel_id target_message_id",
        "list_guild_scheduled_event_users": "with_member",
        "list_guild_scheduled_event_exception_users": "with_member",
        "prune_guild": "compute_prune_count",
        "list_prunable_members": "order",
        "update_application": "event_webhooks_status",
        "create_interaction": "data.attachments",
        "put_role_menu": "options.emoji.animated options.emoji.name",
        "put_guilds_onboarding": "prompts.type prompts.options.emoji_animated",
        "put_guild_new_member_welcome": """
            new_member_actions.action_type resource_channels.action_type""",
        "schedule_message": "attachments.title",
        "update_message": "allowed_mentions",
        f"{_SEARCH} thread_search": "slop",
    },
    "The console warns about every other domain at once.": {"count_passkey_accounts": "domain"},
    "Folded categories are stored per device.": {
        "update_notification_settings": "channel_overrides.collapsed",
    },
    "The client passes it on from the browser, a link or another request.": {
        "call_in_console": "arguments",
        "get_oauth2_request answer_oauth2_request": """
            client_id code_challenge code_challenge_method nonce redirect_uri response_type scope
            state""",
        "register_device": "keys.p256dh keys.auth",
        "put_import_piece": "data",
    },
    "Hearth has no discriminators, super reactions, text-to-speech or shared themes.": {
        "send_friend_request": "discriminator",
        "list_message_reactions_by_emoji": "type",
        "create_message": "tts",
        "create_thread": "message.tts message.shared_client_theme",
    },
    "As on Discord, an edit adds no files or stickers, and renames none.": {
        "update_message": """
            sticker_ids attachments.filename attachments.uploaded_filename
            attachments.duration_secs attachments.waveform""",
    },
    "The transport adds it in an encrypted conversation, from `core/e2ee/conversation.ts`.": {
        "create_message": "roster",
        "update_message schedule_message update_scheduled_message": "ciphertext roster",
    },
    "Only DMs can be encrypted.": {"create_thread": "message.ciphertext message.roster"},
    "A post starts with text and files. A poll can follow.": {"create_thread": "message.poll"},
    "An invite to the voice channel leads to its streams too.": {
        "create_channel_invite": "target_type target_user_id",
    },
    "The client shares invites as links that admit anybody who has them.": {
        "create_channel_invite": "target_user_ids",
    },
    "The replyto: and site: filters are broader, and need no ID or provider name.": {
        _SEARCH: "replied_to_message_id embed_provider",
    },
    "The has: filter covers embeds.": {"global_search": "embed_type"},
    "Declining a call stops only your own ringing.": {"stop_ringing": "recipients"},
    "Message search filters by date.": {"thread_search": "min_id max_id"},
    "Mod view shows a member's history.": {"list_guild_audit_log_entries": "target_id"},
}
"""A field stands for its nested fields too."""

ITEM_REMOVERS = {
    "parts/bots/commands/CommandLimits.tsx": """
        set_guild_application_command_permissions:permissions""",
    "parts/community/roles/RoleMenuDialog.tsx": "put_role_menu:options",
    "parts/guilds/channels/Overwrites.tsx": "update_channel:permission_overwrites",
    "parts/guilds/RailMenu.tsx": "update_user_settings:guild_folders",
    "parts/messages/editor/EditedFiles.tsx": "update_message:attachments",
    "parts/notifications/Quiet.tsx": "update_notification_preferences:quiet_hours",
    "parts/threads/forum/ThreadSettings.tsx": "update_channel:available_tags",
    "views/community/welcome/Greeting.tsx": """
        update_guild_welcome_screen:welcome_channels put_guild_new_member_welcome:new_member_actions
        put_guild_new_member_welcome:resource_channels""",
    "views/community/welcome/Onboarding.tsx": "put_guilds_onboarding:prompts",
    "views/community/welcome/Rules.tsx": "update_member_verification:form_fields",
    "views/moderation/AutomodEditor.tsx": "update_auto_moderation_rule:actions",
    "views/users/characters/CharacterDialog.tsx": "update_character:tags",
}
"""Lists that an update replaces, by the file whose control removes one of their items."""

ITEMS_KEPT = {
    "A join request answers every question.": "submit_join_request:form_fields",
}
"""Lists from which the client removes nothing, by reason."""
