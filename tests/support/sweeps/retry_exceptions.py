"""The POST operations without a `retry` policy, by reason."""

WITHOUT_POLICY = {
    "the message log stores its key": "create_message",
    "it changes nothing": """
        check_claim_link check_ended_session check_passkey check_reset_link check_voice
        convert_image
        draw_totp_secret dry_run_auto_moderation_rule dry_run_permissions get_voice_remote_status
        greet_imported_author preview_channel_retention preview_guild_retention
        check_login_code list_message_previews login_with_code refresh_attachment_urls preview_feed
    """,
    "it sets a state, which a retry sets again or finds already set": """
        ack_my_notices
        accept_invite ack_bulk ack_guild ack_message ack_my_cases ack_pins add_favorite_gif
        add_recent_gif create_application_command create_guild_application_command
        delete_application delete_guild_by_post delete_my_account disable_my_account logout
        logout_auth_sessions poll_expire register_device revoke_oauth2_token ring_call
        set_guild_mfa_level stop_ringing trigger_typing_indicator approve_login_code
        claim_login_code remove_review_item check_feed withdraw_knock
        create_roster request_encryption
        restore_my_former_guild erase_my_former_guild import_characters publish_dm_card
    """,
    "nobody else sees its result, which expires unless it is used": """
        create_attachments create_console_proof create_gif_upload create_voice_remote_code
        forgot_password login start_my_sso start_passkey_autofill start_passkey_login
        start_passkey_proof start_sso_login start_passkey_signup create_login_code
    """,
    "it uses up a code, a link or a name, so a retry is rejected": """
        create_interaction_response create_oauth2_token create_passkey disable_totp enable_totp
        link_identity login_with_backup_code login_with_passkey login_with_sso login_with_totp
        pair_voice_remote prove_with_passkey prove_with_sso register register_with_sso
        register_with_passkey reset_password verify_email secure_my_account stay_as_member
    """,
    "it replaces a secret that nobody has seen if the response was lost": "create_recovery_key",
    "its caller has no account, and the web client never retries it": """
        execute_github_compatible_webhook execute_slack_compatible_webhook execute_webhook
        send_voice_remote_signal set_voice_remote_activity
    """,
}
