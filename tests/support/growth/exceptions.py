"""What may cost more on a larger server, and what the sweep doesn't measure, by reason.

An entry has the first words of a case's label. Entries are separated by commas.
"""

LINEAR = {
    "It erases or loads the whole community.": """
        erase_guild_as_operator, restore_guild_as_operator
    """,
    "It reads all data.": """
        check_storage, compact_storage, export_guild, measure_guild, send_backup
    """,
    "Without Cassandra's index, finding a user's messages takes a pass over the log.": """
        create_harvest, export_user, delete_user purge
    """,
    "Each thread has its own messages to check or delete.": """
        get_pending_retention, preview_channel_retention, preview_guild_retention,
        preview_server_retention, job retention with a rule, job retention with expired messages,
        job expiry with a deleted forum
    """,
    "It reads recent messages, of which a larger community has more.": """
        ban_user_from_guild with deletion, dry_run_auto_moderation_rule, get_bridge
    """,
    "It counts rows for an operator.": "find_guilds, list_guilds, show_guild, show_stats",
    "It looks for a role's members.": """
        delete_guild_role, guild_role_member_counts, job digests, contact_moderators
    """,
    "It checks each member for a moderator.": """
        dry_run_permissions, find_guild_members, list_prunable_members, preview_prune_guild,
        prune_guild, update_member_verification, get_raid_protection, update_raid_protection,
        list_raid_queue, decide_raid_queue
    """,
    "It works out who can read a channel, for each set of roles.": """
        move_messages, list_poll_non_voters
    """,
    "It compares names. An index of them would cost every community memory.": """
        search_guild_members no match, request_guild_members no match, look_up_search_users,
        find_accounts no match, search_my_guilds_members no match, search_my_guilds_members query,
        admit_guest
    """,
    "It lists the threads that the caller can see, which the search index doesn't know.": """
        guild_search, global_search, search_archive
    """,
    "It covers all posts of a forum, because the response has their number.": """
        thread_search tag, thread_search first page, thread_search by creation,
        thread_search unanswered, thread_search text, thread_search similar,
        thread_search archived, thread_search no match, list_archive_sitemaps, get_archive_sitemap
    """,
    "It deletes the reactions or thread memberships of its target.": """
        delete_message popular, delete_guild_member regular
    """,
    "It returns all of the user's friends and DMs.": "READY busy",
    "It is a rare pass over all channels or mentions.": """
        job old-rows, job orphaned-messages, job search
    """,
}
"""Cases whose cost may grow as fast as the data."""

SCANNED_TABLES = {
    "It has a row for each piece of unfinished work.": """
        author_sweeps, ban_sweeps, cursors, deleted_channels, guild_exports, harvests, imports,
        guest_visits, kept_restrictions, objections, open_polls, outbox, owner_actions
    """,
    "It has few rows.": """
        alerts, applications, links, origins, retention_rules, signing_keys, state
    """,
}
"""Tables that any statement may read from end to end."""

SCANNING = {
    "It reads all data.": "check_storage, compact_storage, show_stats",
    "It searches the whole server.": """
        confirm_sso_removals, count_passkey_accounts, find_guilds, find_invites,
        list_discoverable_guilds, list_live_stages, look_up_search_users
    """,
    "It does so only now and then.": "job old-rows, job passkey-alert, job search",
    "It stops at the first recipient of notifications.": "job notifications",
}
"""Cases that may read any table from end to end."""

UNMEASURED = {
    "It needs an identity provider.": """
        link_identity, login_with_sso, prove_with_sso, register_with_sso, save_identity,
        start_my_sso, start_sso_login, sync_sso_member, update_identity
    """,
    "It needs a website with a feed.": """
        pause_feed_host, post_feed_entry, set_feed_avatar, take_feed_turn
    """,
    "It needs a website with an image.": "download_character_avatar",
    "It needs a GIF provider.": "create_gif_upload, search_gifs",
    "It needs the listeners or tasks of a running server.": """
        change_server_settings, check_voice, create_backup, create_backup_key, get_bot_gateway,
        get_gateway, show_figures, show_server, start_recovery, start_task
    """,
    "It needs the source of an import.": """
        apply_import_step, begin_import_upload, check_import, close_import_source,
        delete_import_file, describe_import_bot, open_import_source, preview_import_undo,
        put_import_piece, read_import_source, show_import, steer_import
    """,
    "It looks up a credential, a code or a key, which takes several steps to get.": """
        approve_login_code, check_login_code, claim_login_code, create_console_proof,
        create_recovery_key, delete_alert, download_guild_export, get_my_oauth2_authorization,
        get_openid_connect_userinfo, get_sticker_pack, get_voice_remote_status, login_with_code,
        login_with_passkey, prove_with_passkey, register_with_passkey, resend_verification,
        send_voice_remote_signal, set_voice_remote_activity, start_passkey_signup,
        take_account_back, verify_email
    """,
    "It needs a restored backup.": "lift_guild_restriction, store_kept_restrictions",
    "It wraps an operation that is measured.": "call_in_console, export_guild_for_download",
    "It runs only once a guest has left.": "erase_guest",
    "It keeps the state of a call in memory, by its ID.": """
        adopt_voice, close_abandoned_stage,
        end_blocked_call, end_call, end_ringing, enter_voice, find_voice_node,
        hear_voice_node, leave_voice, list_leader_rooms, move_to_afk, pass_voice, place_rooms,
        poll_voice_remote_status, readmit_voice, request_call_state, restore_voice, set_streaming
    """,
    "It serves the sessions of a gateway, which the sweep doesn't have.": """
        announce_direct_reports, announce_retention_rules, end_temporary_stay, fetch_roster,
        find_activity, poll_member_lists, record_activity, resync_users,
        show_alerts, start_session
    """,
    "It serves another process of a cluster.": "claim_upload, save_last_seen",
    "It continues an interrupted or refused step.": """
        discard_empty_thread, finish_restoring, finish_restoring_threads, note_refused_answer,
        repeat_refusals, repeat_reminders, resume_automod_action, resume_bulk_deletion,
        resume_install, resume_webhook_grant, settle_refusal, store_refusals
    """,
    "It is a step for one user, upload or message, in a situation that no case creates.": """
        advance_upload, complete_push, confirm_address, count_upload, create_author_link,
        create_incoming_webhook, delete_damaged_message, deliver_crosspost, find_archive_links,
        forget_upload, get_archive_file, lease_upload, mark_cases_seen, put_upload, record_push,
        renew_password_hash, restrict_guild, save_login_claim, settle_reminders, summarize_missed,
        remove_characters,
        purge_page, sync_copy, time_out_caught, use_passkey, move_poll_end, revoke_application_url,
        revoke_planted_invite, revoke_planted_webhook
    """,
    "It is a step for one channel or community, in a situation that no case creates.": """
        cancel_retention_rules, delete_messages_of, delete_orphaned_messages, enable_expressions,
        recheck_linked_answers,
        sweep_thread, delete_hidden_messages, revoke_hidden_access
    """,
    "It handles one batch of a change to more members than any case has.": """
        restore_members, resume_queue_decision, resume_undo
    """,
    "It only wakes a job.": "resend_operator_alerts, wake_email_queue, wake_expiry_alerts",
}
"""Operations that no case runs."""


def listed(exceptions: dict[str, str]) -> list[str]:
    """Return the entries of one of these tables."""
    return [entry.strip() for entries in exceptions.values() for entry in entries.split(",")]
