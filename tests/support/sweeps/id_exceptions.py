"""The IDs that an operation doesn't have to reject, each with the reason.

A key is a regular expression for the first words of "OPERATION FIELD SOURCE KIND", as in
"create_message body.sticker_ids guild sticker". `test_foreign_ids.py` describes the sources.
"""

NOT_SWEPT = {
    r"download_character_avatar .*": "It needs a website. `test_characters.py` tries a foreign ID.",
    r"\w+ body\S*.character_id": (
        "It is looked up in the caller's own list, which `test_characters.py` tries."
    ),
    r"\w+ query.(before|after|min_id|max_id)": "A cursor is only compared.",
    r"update_message body.page_version_id": "It is only compared with the page's own version.",
    r"ack_my_notices body.last_id": "It is only compared with the caller's own notices.",
    r"create_(message|thread) \S+(last_read_id|written_after_id)": "A position is only compared.",
    r"\w+ \S+(custom_id|(components?|accessory|files|guild_folders).id)": "The client picks it.",
    r"(create_\w+|schedule_message|execute_webhook) \S+attachments.id": "It numbers a new file.",
    r"create_my_guild \S+": "The IDs are placeholders that link the parts of the request.",
    r"\w+ (path.answer_id|body.answer_ids|path.settings_type)": "It is an index.",
    r"\w+ \S+(team_id|target_application_id|sku_id)": "Hearth has no such objects.",
    r"execute_(slack|github)_compatible_webhook body\S+": "The ID belongs to another service.",
    r"steer_invitation body\S+|(un)?register_device body.token": "It belongs to another service.",
    r"request_voice_state body.rejoin_session_id": "It is compared only with the caller's own.",
    r"secure_my_account body.keep_method_id|remove_review_item body.id": (
        "It is looked up in the caller's own list, which `test_secure.py` tries."
    ),
    r"(restore|erase)_my_former_guild path.guild_id": (
        "It is looked up in the caller's own list, which `test_former_guilds.py` tries."
    ),
    r"(publish_dm_card|save_dm_key_file) \S+": (
        "It is compared with the caller's own cards and passkeys, which `test_keys.py` tries."
    ),
    r"update_guild_vanity_url body.code": "It is a new name.",
    r"delete_favorite_gif path.key": "It is the hash of a URL in the caller's own list.",
    r"get_sticker_pack path.pack_id": "Packs are public.",
    r"(call_in_console|put_import_piece) \S+": "Operators have access to the whole server.",
    r"(check_ended_session|check_reset_link|verify_email|reset_password|\w+_voice_remote\w*)"
    r" body.(code|token)"
    r"|download_calendar path.calendar_token"
    r"|download_guild_export path.ticket": "It is the credential, and identifies its owner.",
    r"(check|claim)_login_code body.code": "It is the credential, and identifies its owner.",
    r"(\w+_with_\w+|link_identity|(en|dis)able_totp|create_console_proof) body.(code|ticket)": (
        "It proves an identity. Login flows have their own tests."
    ),
    r"(request_\w+|subscribe_guild) body.guild_ids?|request_call_connect body.channel_id"
    r"|subscribe_guilds (body.subscriptions|path.guild_id)": (
        "The gateway copies the ID to the path, so the two can't differ."
    ),
    r"\w+ \S+components\S+(emoji|default_values).id": "It is stored for display, never looked up.",
    r"(\w+_webhook_message|create_interaction_response|create_thread)"
    r" \S+(allowed_mentions.\w+|poll_media.emoji.id)": (
        "The code is shared with create_message and execute_webhook, which are swept."
    ),
    r"(execute_webhook|\w+_webhook_message|create_interaction_response) \S+uploaded_filename": (
        "Webhooks can't announce uploads, so no valid request has one."
    ),
    r"subscribe_guilds body.focus\S*": "The gateway applies it, and has its own leak test.",
    r"create_channel_invite body.target_user_id": "A valid request needs a running stream.",
    r"(withdraw_)?knock path.code": "It is the credential, and identifies its channel.",
    r"stay_as_member body.invite": "It is the credential, and identifies its guild.",
    r"create_gif_upload path.channel_id": "A valid request needs a GIF provider.",
}
"""Fields that aren't replaced."""

IGNORED = {
    r"remove_guest path.user_id": "A guest who isn't there counts as removed.",
    r"(\w+_search|list_(messages|recent_mentions|moderator_actions|guild_audit_log_entries)"
    r"|look_up_search_users|invite_resolve|get_user_profile) query\S+"
    r"|undo_moderator_actions body.user_id"
    r"|delete_recent_messages body.user_id|prune_guild body.include_roles": "It is a filter.",
    r"(refresh_attachment_urls|bulk_delete_messages|act_on_guild_members|decide_raid_queue|ack_bulk"
    r"|list_message_previews"
    r"|request_(guild_members|last_messages)|subscribe_guilds?|ring_call|stop_ringing) body\S+": (
        "A batch skips unknown items."
    ),
    r"get_moved_message path.message_id": "It answers null, as for a deleted message.",
    r"(delete_user_message_reaction|delete_thread_member) path.user_id"
    r"|(delete|list)_\w+ path.emoji_name": "There is nothing to list or remove.",
    r"revoke_oauth2_token body.token": "RFC 7009 requires success for an invalid token.",
    r"bulk_set_\w+_commands body.id|put_guilds_onboarding body.prompts(.options)?.id"
    r"|\w+_channel body.available_tags.id": "An item with an unknown ID is new.",
    r"\w+ body.(content|allowed_mentions.\w+)": "An unknown mention stays text.",
    r"schedule_message body.reply_to": "The reply is resolved when the message is sent.",
    r"ack_message path.message_id": "The ID is a position in the channel.",
    r"update_(user_settings|notification_(settings|preferences)) body\S+"
    r"|\w+_favorite_channel path.channel_id"
    r"|update_all_notification_settings \S+channel_overrides": "It is a private preference.",
    r"dry_run_auto_moderation_rule body\S+"
    r"|dry_run_permissions body.(user_ids|permission_overwrites.id)": "A dry run skips it.",
    r"(execute_webhook|\w+_webhook_message|create_interaction_response) \S+sticker_ids"
    r"|create_interaction_response \S+applied_tags|\w+_original_webhook_message query.thread_id"
    r"|create_thread \S+message_reference\S+|create_message \S+message_reference.guild_id"
    r"|send_soundboard_sound body.source_guild_id": "The field has no effect in this request.",
}
"""Fields that may accept a foreign ID, if it behaves like one that doesn't exist."""

REFERENCES = {
    r"(get_user|get_dm_card|update_note|(create|delete)_relationship) path.user_id"
    r"|create_dm body.recipient_id"
    r"|\w+ body.(content|allowed_mentions.users|data.options.value) \w+ member": (
        "As on Discord, anyone can look up and address a user by ID."
    ),
    r"(ban_user_from_guild|get_guild_person|create_moderator_note) path.user_id"
    r"|bulk_ban_users_from_guild body.user_ids"
    r"|set_guild_application_command_permissions body.permissions.id \w+ member": (
        "Moderators can name users who have left or haven't joined."
    ),
    r"(update_guild(_welcome_screen)?|put_guild_new_member_welcome|put_guilds_onboarding"
    r"|set_guild_application_command_permissions) body\S+ hidden"
    r"|\w+_auto_moderation_rule body.exempt_channels hidden": (
        "With MANAGE_GUILD, a setting can point to any channel of the guild."
    ),
    r"(update_channel|bulk_update_guild_channels) body.parent_id hidden": (
        "A visible channel can be in a hidden category."
    ),
    r"undo_moderator_actions body.action_ids hidden": "The action is known, but isn't undone.",
    r"answer_oauth2_request query.client_id": "Anyone can add a public bot.",
    r"create_channel_invite body.target_user_ids|\w+_invite_target_users? \w+.user_ids?": (
        "An invite is for users outside the guild."
    ),
}
"""Fields that may refer to a foreign object, if they reveal no other one and change none."""

SHARED = {
    r"remove_guest path.user_id hidden": "Like a kick, it works wherever its target is.",
    r"(invite_resolve|accept_invite|greet_imported_author|get_guild_template"
    r"|create_guild_from_template) path.code": "The code is a link for strangers.",
    r"get_oauth2_request query.client_id": "Anyone can add a public bot.",
    r"invite_revoke path.code hidden": "MANAGE_GUILD covers all invites.",
    r"(\w+_scheduled_message|delete_saved_message|delete_attachment|\w+_recent_mention)"
    r" path\S+ hidden": "The entry is the caller's own.",
    r"action_guild_join_request path.request_id hidden|claim_imported_author \S+ hidden": (
        "The object belongs to the guild, not to a channel."
    ),
    r"(add_my_message_reaction|(create|update)_message|create_thread) \S+ guild (emoji|sticker)"
    r"|send_soundboard_sound body.source_guild_id guild": (
        "Members can use the expressions of their other guilds."
    ),
    r"create_message body.message_reference.(channel_id guild target|guild_id guild)"
    r"|follow_channel body.webhook_channel_id guild": (
        "Members can forward and follow between their guilds."
    ),
    r"move_guild_role body.target_id role": "The target is another role.",
}
"""Cases in which the caller has a right to the object."""
