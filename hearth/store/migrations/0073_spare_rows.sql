-- A second copy of each row that decides who gets in, or what is deleted. The integrity check
-- compares the two, and a repair takes one if the other is on a bad block. The condition is always
-- true, and keeps the query planner from using these indexes. PostgreSQL skips this file.

CREATE INDEX users_spare ON users (
    id, username, global_name, avatar, bot, flags, skeleton, imported_in, imported_name
) WHERE typeof(rowid) = 'integer';

CREATE INDEX accounts_spare ON accounts (
    user_id, operator, disabled, locale, bio, pronouns, accent_color, claim, banner
) WHERE typeof(rowid) = 'integer';

CREATE INDEX credentials_spare ON credentials (
    user_id, password_hash
) WHERE typeof(rowid) = 'integer';

CREATE INDEX second_factors_spare ON second_factors (
    user_id, secret, step
) WHERE typeof(rowid) = 'integer';

CREATE INDEX tokens_spare ON tokens (
    hash, user_id, created_at_ms, os, platform, address
) WHERE typeof(rowid) = 'integer';

CREATE INDEX passkeys_spare ON passkeys (
    id, user_id, credential_id, public_key, sign_count, domain, name, used_at_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX identities_spare ON identities (
    id, user_id, issuer, subject, refresh_token, sent_at_ms, unconfirmed_since_ms, locked, grants
) WHERE typeof(rowid) = 'integer';

CREATE INDEX mail_addresses_spare ON mail_addresses (
    user_id, address, hash, verified_at_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX erasures_spare ON erasures (
    user_id, state
) WHERE typeof(rowid) = 'integer';

CREATE INDEX relationships_spare ON relationships (
    user_id, other_id, type, since_ms, nickname
) WHERE typeof(rowid) = 'integer';

CREATE INDEX settings_spare ON settings (
    user_id, kind, data
) WHERE typeof(rowid) = 'integer';

CREATE INDEX archive_consents_spare ON archive_consents (
    guild_id, user_id, choice
) WHERE typeof(rowid) = 'integer';

CREATE INDEX bridge_consents_spare ON bridge_consents (
    guild_id, user_id, enabled, changed_at_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX scheduled_messages_spare ON scheduled_messages (
    id, user_id, channel_id, due_at_ms, content, reply_to, ping, tried_at_ms, error_code, error,
    files, stickers, pushed, public
) WHERE typeof(rowid) = 'integer';

CREATE INDEX guilds_spare ON guilds (
    id, name, owner_id, icon, description, afk_channel_id, afk_timeout, system_channel_id,
    system_channel_flags, rules_channel_id, verification_level, default_message_notifications,
    explicit_content_filter, preferred_locale, mfa_level, nsfw_level, features,
    public_updates_channel_id, safety_alerts_channel_id, premium_progress_bar_enabled, splash,
    discovery_splash, banner, bots_capped, home_header, vanity_code, invites_disabled_until_ms,
    dms_disabled_until_ms, raid_protection, raid_limit, raid_detected_at_ms, raid_until_ms,
    raid_counts_from_ms, widget_enabled, widget_channel_id, widget_code
) WHERE typeof(rowid) = 'integer';

CREATE INDEX channels_spare ON channels (
    id, guild_id, type, name, position, parent_id, topic, nsfw, rate_limit_per_user, overwrites,
    bitrate, user_limit, rtc_region, video_quality_mode, default_auto_archive_duration,
    default_thread_rate_limit_per_user, flags, owner_id, pair, icon, link_previews, nicks,
    available_tags, default_reaction_id, default_reaction_name, default_sort_order,
    default_forum_layout, default_tag_setting, archived, locked, invitable, auto_archive_duration,
    archive_changed_ms, created_at_ms, name_words, applied_tags, voice_encryption, published,
    publish_apps, archive_invite, renamed_by, renamed_in_public, bridge, bridged_title_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX roles_spare ON roles (
    id, guild_id, name, permissions, position, color, secondary_color, tertiary_color, hoist,
    mentionable, managed, icon, unicode_emoji, flags, bot_id
) WHERE typeof(rowid) = 'integer';

CREATE INDEX members_spare ON members (
    guild_id, user_id, joined_at_ms, nick, avatar, roles, communication_disabled_until_ms, deaf,
    mute, flags, temporary, bio, banner, holds
) WHERE typeof(rowid) = 'integer';

CREATE INDEX recipients_spare ON recipients (
    channel_id, user_id, joined_at_ms, open
) WHERE typeof(rowid) = 'integer';

CREATE INDEX thread_members_spare ON thread_members (
    thread_id, user_id, guild_id, joined_at_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX invites_spare ON invites (
    code, guild_id, channel_id, inviter_id, created_at_ms, max_age_s, max_uses, uses, temporary,
    role_ids, streamer_id, targeted
) WHERE typeof(rowid) = 'integer';

CREATE INDEX invite_targets_spare ON invite_targets (
    code, user_ids, created_at_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX welcomes_spare ON welcomes (
    guild_id, description, channels, form_description, form_fields, form_changed_at_ms,
    onboarding_enabled, onboarding_mode, prompts, default_channel_ids, guide_enabled, guide_message,
    guide_author_ids, first_steps, resources
) WHERE typeof(rowid) = 'integer';

CREATE INDEX bans_spare ON bans (
    guild_id, user_id, reason, id, reason_shown
) WHERE typeof(rowid) = 'integer';

CREATE INDEX departures_spare ON departures (
    guild_id, user_id, expelled, queued, mute, deaf, timeout_until_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX automod_rules_spare ON automod_rules (
    id, guild_id, creator_id, editor_id, name, trigger_type, enabled, keywords, patterns,
    allow_list, presets, mention_limit, mention_raids, actions, exempt_roles, exempt_channels
) WHERE typeof(rowid) = 'integer';

CREATE INDEX retention_rules_spare ON retention_rules (
    target_id, guild_id, channel_id, revision, limits, interim, wait_ms, clock_ms, author_id
) WHERE typeof(rowid) = 'integer';

CREATE INDEX applications_spare ON applications (
    id, bot_id, owner_id, name, flags, public_key, private_key, description, icon, cover_image,
    tags, bot_public, bot_require_code_grant, redirect_uris, secret_hash, interactions_endpoint_url,
    install_scopes, install_permissions, custom_install_url
) WHERE typeof(rowid) = 'integer';

CREATE INDEX integrations_spare ON integrations (
    guild_id, application_id, bot_id, user_id, scopes
) WHERE typeof(rowid) = 'integer';

CREATE INDEX commands_spare ON commands (
    id, application_id, guild_id, version, type, name, description, name_localizations,
    description_localizations, options, default_member_permissions, dm_permission, contexts,
    integration_types, nsfw
) WHERE typeof(rowid) = 'integer';

CREATE INDEX command_permissions_spare ON command_permissions (
    guild_id, id, application_id, command_id, overwrites
) WHERE typeof(rowid) = 'integer';

CREATE INDEX webhooks_spare ON webhooks (
    id, guild_id, channel_id, name, token_hash, sealed_token, avatar, user_id, application_id,
    source_guild_id, source_channel_id, former_user_id
) WHERE typeof(rowid) = 'integer';

CREATE INDEX authorizations_spare ON authorizations (
    user_id, application_id, scopes, created_at_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX imported_authors_spare ON imported_authors (
    id, guild_id, mark, foreign_id, username, folded, nick, roles, banned, pictured, state
) WHERE typeof(rowid) = 'integer';

CREATE INDEX former_access_spare ON former_access (
    author_id, channel_id, thread, allow, deny
) WHERE typeof(rowid) = 'integer';

CREATE INDEX claims_spare ON claims (
    author_id, guild_id, user_id, proof, at_ms, restored
) WHERE typeof(rowid) = 'integer';

CREATE INDEX objections_spare ON objections (
    mark, state
) WHERE typeof(rowid) = 'integer';

CREATE INDEX bridge_members_spare ON bridge_members (
    id, roles, timeout_until_ms, is_banned
) WHERE typeof(rowid) = 'integer';

CREATE INDEX stored_settings_spare ON stored_settings (
    id, revision, content
) WHERE typeof(rowid) = 'integer';

CREATE INDEX cursors_spare ON cursors (
    consumer, n
) WHERE typeof(rowid) = 'integer';

CREATE INDEX links_spare ON links (
    hash, kind, user_id, expires_at_ms
) WHERE typeof(rowid) = 'integer';

CREATE INDEX access_tokens_spare ON access_tokens (
    hash, user_id, application_id, scopes, expires_at_ms, refresh_hash, code_hash
) WHERE typeof(rowid) = 'integer';

CREATE INDEX signing_keys_spare ON signing_keys (
    id, private_key
) WHERE typeof(rowid) = 'integer';

CREATE INDEX join_requests_spare ON join_requests (
    guild_id, user_id, id, status, responses, invite_code, inviter_id, role_ids, reviewer_id,
    reviewed_at_ms, rejection_reason
) WHERE typeof(rowid) = 'integer';

CREATE INDEX ban_sweeps_spare ON ban_sweeps (
    guild_id, user_id, oldest, newest, action_id
) WHERE typeof(rowid) = 'integer';

CREATE INDEX author_sweeps_spare ON author_sweeps (
    id, author_id, guild_id, user_id
) WHERE typeof(rowid) = 'integer';

CREATE INDEX imports_spare ON imports (
    id, state, kind, path, address, token, source_guild_id, guild_id, name, owner_id, follow,
    open_channels, checked, done, messages_read, phase, channel, losses, reason, subject, worked_ms,
    started_at_ms, fetched_at_ms
) WHERE typeof(rowid) = 'integer';
