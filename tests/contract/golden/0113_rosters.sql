BEGIN TRANSACTION;
CREATE TABLE _sqlite_migrations (id INTEGER PRIMARY KEY, migration_set TEXT, name TEXT, applied_at TEXT);
INSERT INTO "_sqlite_migrations" VALUES(1,'hearth','0001_metadata','2027-01-10 10:34:30.239627+00:00');
INSERT INTO "_sqlite_migrations" VALUES(2,'hearth','0002_operator_log','2027-01-10 10:34:30.239830+00:00');
INSERT INTO "_sqlite_migrations" VALUES(3,'hearth','0003_private_channels','2027-01-10 10:34:30.240489+00:00');
INSERT INTO "_sqlite_migrations" VALUES(4,'hearth','0004_bans_invites_emojis','2027-01-10 10:34:30.243513+00:00');
INSERT INTO "_sqlite_migrations" VALUES(5,'hearth','0006_accounts','2027-01-10 10:34:30.249072+00:00');
INSERT INTO "_sqlite_migrations" VALUES(6,'hearth','0008_social','2027-01-10 10:34:30.251704+00:00');
INSERT INTO "_sqlite_migrations" VALUES(7,'hearth','0010_mentions','2027-01-10 10:34:30.257737+00:00');
INSERT INTO "_sqlite_migrations" VALUES(8,'hearth','0011_people','2027-01-10 10:34:30.258177+00:00');
INSERT INTO "_sqlite_migrations" VALUES(9,'hearth','0012_assets','2027-01-10 10:34:30.267357+00:00');
INSERT INTO "_sqlite_migrations" VALUES(10,'hearth','0013_attachments','2027-01-10 10:34:30.268252+00:00');
INSERT INTO "_sqlite_migrations" VALUES(11,'hearth','0015_media','2027-01-10 10:34:30.276500+00:00');
INSERT INTO "_sqlite_migrations" VALUES(12,'hearth','0016_group_icons','2027-01-10 10:34:30.277224+00:00');
INSERT INTO "_sqlite_migrations" VALUES(13,'hearth','0017_application_keys','2027-01-10 10:34:30.279232+00:00');
INSERT INTO "_sqlite_migrations" VALUES(14,'hearth','0018_pin_and_slowmode','2027-01-10 10:34:30.280137+00:00');
INSERT INTO "_sqlite_migrations" VALUES(15,'hearth','0019_file_titles','2027-01-10 10:34:30.280750+00:00');
INSERT INTO "_sqlite_migrations" VALUES(16,'hearth','0020_notifications','2027-01-10 10:34:30.280941+00:00');
INSERT INTO "_sqlite_migrations" VALUES(17,'hearth','0021_devices','2027-01-10 10:34:30.281338+00:00');
INSERT INTO "_sqlite_migrations" VALUES(18,'hearth','0022_mail','2027-01-10 10:34:30.282000+00:00');
INSERT INTO "_sqlite_migrations" VALUES(19,'hearth','0024_saved_messages','2027-01-10 10:34:30.282279+00:00');
INSERT INTO "_sqlite_migrations" VALUES(20,'hearth','0025_scheduled_messages','2027-01-10 10:34:30.290332+00:00');
INSERT INTO "_sqlite_migrations" VALUES(21,'hearth','0026_pushes','2027-01-10 10:34:30.291418+00:00');
INSERT INTO "_sqlite_migrations" VALUES(22,'hearth','0027_scheduled_files','2027-01-10 10:34:30.298371+00:00');
INSERT INTO "_sqlite_migrations" VALUES(23,'hearth','0028_refusals','2027-01-10 10:34:30.299212+00:00');
INSERT INTO "_sqlite_migrations" VALUES(24,'hearth','0029_alerts','2027-01-10 10:34:30.299411+00:00');
INSERT INTO "_sqlite_migrations" VALUES(25,'hearth','0030_sign_in','2027-01-10 10:34:30.300112+00:00');
INSERT INTO "_sqlite_migrations" VALUES(26,'hearth','0031_applications','2027-01-10 10:34:30.313927+00:00');
INSERT INTO "_sqlite_migrations" VALUES(27,'hearth','0032_webhooks','2027-01-10 10:34:30.314428+00:00');
INSERT INTO "_sqlite_migrations" VALUES(28,'hearth','0033_commands','2027-01-10 10:34:30.315728+00:00');
INSERT INTO "_sqlite_migrations" VALUES(29,'hearth','0034_oauth','2027-01-10 10:34:30.321990+00:00');
INSERT INTO "_sqlite_migrations" VALUES(30,'hearth','0035_interactions','2027-01-10 10:34:30.329005+00:00');
INSERT INTO "_sqlite_migrations" VALUES(31,'hearth','0036_welcome','2027-01-10 10:34:30.365641+00:00');
INSERT INTO "_sqlite_migrations" VALUES(32,'hearth','0037_desk','2027-01-10 10:34:30.368733+00:00');
INSERT INTO "_sqlite_migrations" VALUES(33,'hearth','0038_forums','2027-01-10 10:34:30.377546+00:00');
INSERT INTO "_sqlite_migrations" VALUES(34,'hearth','0039_automod','2027-01-10 10:34:30.382975+00:00');
INSERT INTO "_sqlite_migrations" VALUES(35,'hearth','0040_threads','2027-01-10 10:34:30.409057+00:00');
INSERT INTO "_sqlite_migrations" VALUES(36,'hearth','0041_polls_and_sounds','2027-01-10 10:34:30.420520+00:00');
INSERT INTO "_sqlite_migrations" VALUES(37,'hearth','0042_events','2027-01-10 10:34:30.429752+00:00');
INSERT INTO "_sqlite_migrations" VALUES(38,'hearth','0043_undo','2027-01-10 10:34:30.435986+00:00');
INSERT INTO "_sqlite_migrations" VALUES(39,'hearth','0044_unarchived','2027-01-10 10:34:30.436213+00:00');
INSERT INTO "_sqlite_migrations" VALUES(40,'hearth','0045_ban_reasons','2027-01-10 10:34:30.441295+00:00');
INSERT INTO "_sqlite_migrations" VALUES(41,'hearth','0046_imports','2027-01-10 10:34:30.444423+00:00');
INSERT INTO "_sqlite_migrations" VALUES(42,'hearth','0047_guild_exports','2027-01-10 10:34:30.444655+00:00');
INSERT INTO "_sqlite_migrations" VALUES(43,'hearth','0048_authors','2027-01-10 10:34:30.449879+00:00');
INSERT INTO "_sqlite_migrations" VALUES(44,'hearth','0049_console','2027-01-10 10:34:30.458016+00:00');
INSERT INTO "_sqlite_migrations" VALUES(45,'hearth','0050_maintenance','2027-01-10 10:34:30.464864+00:00');
INSERT INTO "_sqlite_migrations" VALUES(46,'hearth','0051_sanctions','2027-01-10 10:34:30.465657+00:00');
INSERT INTO "_sqlite_migrations" VALUES(47,'hearth','0052_read_permissions','2027-01-10 10:34:30.470166+00:00');
INSERT INTO "_sqlite_migrations" VALUES(48,'hearth','0053_erasure','2027-01-10 10:34:30.477920+00:00');
INSERT INTO "_sqlite_migrations" VALUES(49,'hearth','0054_direct_reports','2027-01-10 10:34:30.480544+00:00');
INSERT INTO "_sqlite_migrations" VALUES(50,'hearth','0055_partitions','2027-01-10 10:34:30.483477+00:00');
INSERT INTO "_sqlite_migrations" VALUES(51,'hearth','0056_retention','2027-01-10 10:34:30.484053+00:00');
INSERT INTO "_sqlite_migrations" VALUES(52,'hearth','0057_voice_encryption','2027-01-10 10:34:30.485798+00:00');
INSERT INTO "_sqlite_migrations" VALUES(53,'hearth','0058_voice_remotes','2027-01-10 10:34:30.486306+00:00');
INSERT INTO "_sqlite_migrations" VALUES(54,'hearth','0059_aead','2027-01-10 10:34:30.490482+00:00');
INSERT INTO "_sqlite_migrations" VALUES(55,'hearth','0060_report_files','2027-01-10 10:34:30.491052+00:00');
INSERT INTO "_sqlite_migrations" VALUES(56,'hearth','0061_retention_authors','2027-01-10 10:34:30.496270+00:00');
INSERT INTO "_sqlite_migrations" VALUES(57,'hearth','0062_unread_marks','2027-01-10 10:34:30.498066+00:00');
INSERT INTO "_sqlite_migrations" VALUES(58,'hearth','0063_takeover_indexes','2027-01-10 10:34:30.503095+00:00');
INSERT INTO "_sqlite_migrations" VALUES(59,'hearth','0064_outbox','2027-01-10 10:34:30.503468+00:00');
INSERT INTO "_sqlite_migrations" VALUES(60,'hearth','0065_public_archive','2027-01-10 10:34:30.516253+00:00');
INSERT INTO "_sqlite_migrations" VALUES(61,'hearth','0066_sso_checks','2027-01-10 10:34:30.533165+00:00');
INSERT INTO "_sqlite_migrations" VALUES(62,'hearth','0067_erased_messages','2027-01-10 10:34:30.533460+00:00');
INSERT INTO "_sqlite_migrations" VALUES(63,'hearth','0068_webhook_takeovers','2027-01-10 10:34:30.535371+00:00');
INSERT INTO "_sqlite_migrations" VALUES(64,'hearth','0069_bridge','2027-01-10 10:34:30.540736+00:00');
INSERT INTO "_sqlite_migrations" VALUES(65,'hearth','0070_upload_parts','2027-01-10 10:34:30.548702+00:00');
INSERT INTO "_sqlite_migrations" VALUES(66,'hearth','0071_receipts','2027-01-10 10:34:30.549085+00:00');
INSERT INTO "_sqlite_migrations" VALUES(67,'hearth','0072_bridge_audiences','2027-01-10 10:34:30.578661+00:00');
INSERT INTO "_sqlite_migrations" VALUES(68,'hearth','0073_spare_rows','2027-01-10 10:34:30.598654+00:00');
INSERT INTO "_sqlite_migrations" VALUES(69,'hearth','0074_scheduled_audience','2027-01-10 10:34:30.610525+00:00');
INSERT INTO "_sqlite_migrations" VALUES(70,'hearth','0075_scheduled_spare','2027-01-10 10:34:30.611703+00:00');
INSERT INTO "_sqlite_migrations" VALUES(71,'hearth','0076_login_codes','2027-01-10 10:34:30.626100+00:00');
INSERT INTO "_sqlite_migrations" VALUES(72,'hearth','0077_deleted_channels_spare','2027-01-10 10:34:30.626922+00:00');
INSERT INTO "_sqlite_migrations" VALUES(73,'hearth','0078_range_indexes','2027-01-10 10:34:30.637898+00:00');
INSERT INTO "_sqlite_migrations" VALUES(74,'hearth','0079_deleted_guilds','2027-01-10 10:34:30.639140+00:00');
INSERT INTO "_sqlite_migrations" VALUES(75,'hearth','0080_security_history','2027-01-10 10:34:30.661521+00:00');
INSERT INTO "_sqlite_migrations" VALUES(76,'hearth','0081_remote_activities','2027-01-10 10:34:30.666343+00:00');
INSERT INTO "_sqlite_migrations" VALUES(77,'hearth','0082_temporary_channels','2027-01-10 10:34:30.692051+00:00');
INSERT INTO "_sqlite_migrations" VALUES(78,'hearth','0083_greetings','2027-01-10 10:34:30.743503+00:00');
INSERT INTO "_sqlite_migrations" VALUES(79,'hearth','0084_role_menus','2027-01-10 10:34:30.756488+00:00');
INSERT INTO "_sqlite_migrations" VALUES(80,'hearth','0085_feeds','2027-01-10 10:34:30.779295+00:00');
INSERT INTO "_sqlite_migrations" VALUES(81,'hearth','0088_kept_restrictions','2027-01-10 10:34:30.781159+00:00');
INSERT INTO "_sqlite_migrations" VALUES(82,'hearth','0089_owner_actions','2027-01-10 10:34:30.796714+00:00');
INSERT INTO "_sqlite_migrations" VALUES(83,'hearth','0090_allowances','2027-01-10 10:34:30.812836+00:00');
INSERT INTO "_sqlite_migrations" VALUES(84,'hearth','0092_grants','2027-01-10 10:34:30.865386+00:00');
INSERT INTO "_sqlite_migrations" VALUES(85,'hearth','0093_former_usernames','2027-01-10 10:34:30.874992+00:00');
INSERT INTO "_sqlite_migrations" VALUES(86,'hearth','0094_corrected_polls','2027-01-10 10:34:30.884047+00:00');
INSERT INTO "_sqlite_migrations" VALUES(87,'hearth','0095_webhook_readers','2027-01-10 10:34:30.889571+00:00');
INSERT INTO "_sqlite_migrations" VALUES(88,'hearth','0096_retained_sizes','2027-01-10 10:34:30.914041+00:00');
INSERT INTO "_sqlite_migrations" VALUES(89,'hearth','0097_moderation_notices','2027-01-10 10:34:30.916178+00:00');
INSERT INTO "_sqlite_migrations" VALUES(90,'hearth','0098_passed_automations','2027-01-10 10:34:30.926008+00:00');
INSERT INTO "_sqlite_migrations" VALUES(91,'hearth','0099_inherited_greetings','2027-01-10 10:34:30.939037+00:00');
INSERT INTO "_sqlite_migrations" VALUES(92,'hearth','0100_feed_histories','2027-01-10 10:34:30.961027+00:00');
INSERT INTO "_sqlite_migrations" VALUES(93,'hearth','0101_answers','2027-01-10 10:34:31.093115+00:00');
INSERT INTO "_sqlite_migrations" VALUES(94,'hearth','0102_message_locations','2027-01-10 10:34:31.097248+00:00');
INSERT INTO "_sqlite_migrations" VALUES(95,'hearth','0103_contact','2027-01-10 10:34:31.126021+00:00');
INSERT INTO "_sqlite_migrations" VALUES(96,'hearth','0104_pages','2027-01-10 10:34:31.134506+00:00');
INSERT INTO "_sqlite_migrations" VALUES(97,'hearth','0105_issue_url','2027-01-10 10:34:31.147644+00:00');
INSERT INTO "_sqlite_migrations" VALUES(98,'hearth','0106_guests','2027-01-10 10:34:31.181232+00:00');
INSERT INTO "_sqlite_migrations" VALUES(99,'hearth','0107_characters','2027-01-10 10:34:31.188877+00:00');
INSERT INTO "_sqlite_migrations" VALUES(100,'hearth','0108_guest_visits','2027-01-10 10:34:31.197143+00:00');
INSERT INTO "_sqlite_migrations" VALUES(101,'hearth','0109_declined_events','2027-01-10 10:34:31.197647+00:00');
INSERT INTO "_sqlite_migrations" VALUES(102,'hearth','0110_past_dates','2027-01-10 10:34:31.202629+00:00');
INSERT INTO "_sqlite_migrations" VALUES(103,'hearth','0111_encrypted_dms','2027-01-10 10:34:31.214535+00:00');
INSERT INTO "_sqlite_migrations" VALUES(104,'hearth','0112_dm_keys','2027-01-10 10:34:31.227962+00:00');
INSERT INTO "_sqlite_migrations" VALUES(105,'hearth','0113_rosters','2027-01-10 10:34:31.259875+00:00');
CREATE TABLE access_tokens (
    hash BLOB PRIMARY KEY NOT NULL,
    user_id INTEGER NOT NULL,
    application_id INTEGER NOT NULL,
    scopes TEXT NOT NULL,
    expires_at_ms INTEGER NOT NULL,
    refresh_hash BLOB,
    code_hash BLOB,
    FOREIGN KEY (user_id, application_id) REFERENCES authorizations (user_id, application_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
INSERT INTO "access_tokens" VALUES(X'0AF6',100,103,'["openid"]',16,X'0BF5',X'09F7');
CREATE TABLE accounts (
    user_id INTEGER PRIMARY KEY
        REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    operator INTEGER NOT NULL DEFAULT 0,
    disabled INTEGER NOT NULL DEFAULT 0,
    locale TEXT NOT NULL DEFAULT 'en-US',
    bio TEXT NOT NULL DEFAULT '',
    pronouns TEXT NOT NULL DEFAULT '',
    accent_color INTEGER,
    claim BLOB
, banner TEXT) STRICT;
INSERT INTO "accounts" VALUES(100,1,1,'de','It''s me','she',16777215,X'01FE','b3');
CREATE TABLE alerts (
    key TEXT PRIMARY KEY,
    text TEXT NOT NULL,
    remedy TEXT NOT NULL,
    raised_at_ms INTEGER,
    mailed_at_ms INTEGER NOT NULL
) STRICT;
INSERT INTO "alerts" VALUES('disk','It is full.','Free it.',5,6);
CREATE TABLE appeals (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    ban_id INTEGER NOT NULL,
    text TEXT NOT NULL,
    state TEXT NOT NULL,
    answer TEXT NOT NULL,
    moderator_id INTEGER,
    decided_at_ms INTEGER,
    seen INTEGER NOT NULL
) STRICT;
INSERT INTO "appeals" VALUES(933,1000,101,930,'Sorry','denied','Not yet',100,2199023255552,1);
CREATE TABLE application_emojis (
    id INTEGER PRIMARY KEY,
    application_id INTEGER NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    user_id INTEGER NOT NULL,
    animated INTEGER NOT NULL DEFAULT 0
) STRICT;
INSERT INTO "application_emojis" VALUES(961,103,'tick',100,1);
CREATE TABLE applications (
    id INTEGER PRIMARY KEY,
    bot_id INTEGER NOT NULL UNIQUE
        REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    owner_id INTEGER NOT NULL REFERENCES users (id) DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    flags INTEGER NOT NULL DEFAULT 0
, public_key BLOB, private_key BLOB, description TEXT NOT NULL DEFAULT '', icon TEXT, cover_image TEXT, tags TEXT NOT NULL DEFAULT '[]', bot_public INTEGER NOT NULL DEFAULT 0, bot_require_code_grant INTEGER NOT NULL DEFAULT 0, redirect_uris TEXT NOT NULL DEFAULT '[]', secret_hash BLOB, interactions_endpoint_url TEXT, install_scopes TEXT NOT NULL DEFAULT '[]', install_permissions INTEGER NOT NULL DEFAULT 0, custom_install_url TEXT) STRICT;
INSERT INTO "applications" VALUES(103,102,100,'Bot',262144,X'05FA',X'06F9','It''s a bot','i3','c1','["games"]',1,1,'["https://bot.example.org/back"]',X'07F8','https://bot.example.org/interactions','["bot"]',4503599627370496,'https://bot.example.org/add');
CREATE TABLE archive_consents (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    choice TEXT NOT NULL,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "archive_consents" VALUES(1000,100,'all');
CREATE TABLE arrivals (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    code TEXT,
    inviter_id INTEGER, greeting INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "arrivals" VALUES(1000,101,'aB3',100,2);
CREATE TABLE assets (
    path TEXT PRIMARY KEY NOT NULL,
    hash TEXT,
    blob BLOB NOT NULL,
    type TEXT NOT NULL,
    guild_id INTEGER REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    role_id INTEGER REFERENCES roles (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    emoji_id INTEGER REFERENCES emojis (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED, sticker_id INTEGER REFERENCES stickers (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED, uploader_id INTEGER, size INTEGER NOT NULL DEFAULT 0,
    FOREIGN KEY (guild_id, user_id) REFERENCES members (guild_id, user_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
INSERT INTO "assets" VALUES('guilds/1000/users/100/avatars','a_0f',X'05FA','gif',1000,100,NULL,NULL,NULL,NULL,100,2);
INSERT INTO "assets" VALUES('role-icons/1003','i2',X'05FB','png',NULL,NULL,1003,NULL,NULL,NULL,NULL,0);
INSERT INTO "assets" VALUES('channel-icons/1008','i3',X'05','png',NULL,NULL,NULL,1008,NULL,NULL,NULL,0);
INSERT INTO "assets" VALUES('emojis/1004',NULL,X'05','webp',NULL,NULL,NULL,NULL,1004,NULL,NULL,0);
INSERT INTO "assets" VALUES('stickers/1009',NULL,X'06','gif',NULL,NULL,NULL,NULL,NULL,1009,NULL,0);
CREATE TABLE attachments (
    id INTEGER PRIMARY KEY,
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    blob BLOB NOT NULL,
    size INTEGER NOT NULL,
    filename TEXT NOT NULL,
    content_type TEXT,
    message_id INTEGER
, user_id INTEGER, title TEXT, scheduled_id INTEGER
    REFERENCES scheduled_messages (id) ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED, reader_id INTEGER) STRICT;
INSERT INTO "attachments" VALUES(1005,1002,X'07F8',5,'a.png','image/png',501,100,'Ä.png',1009,100);
CREATE TABLE attendances (
    event_id INTEGER NOT NULL REFERENCES scheduled_events (id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    occurrence_id INTEGER NOT NULL,
    user_id INTEGER NOT NULL,
    guild_id INTEGER NOT NULL,
    attends INTEGER NOT NULL,
    PRIMARY KEY (event_id, user_id, occurrence_id),
    FOREIGN KEY (guild_id, user_id) REFERENCES members (guild_id, user_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
INSERT INTO "attendances" VALUES(871,4611686018427387904,101,1000,0);
CREATE TABLE audit_log (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER,
    action_type INTEGER NOT NULL,
    target_id INTEGER,
    changes TEXT,
    options TEXT,
    reason TEXT
, private_parent_id INTEGER, channel_id INTEGER, overwrites TEXT) STRICT;
INSERT INTO "audit_log" VALUES(1010,1000,100,11,1002,'[{"key":"name","old_value":"ä"}]','{"count":"1"}','because',1002,1002,'[{"id":1000,"type":0,"allow":0,"deny":1024}]');
INSERT INTO "audit_log" VALUES(1011,1000,NULL,20,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
CREATE TABLE author_sweeps (
    id INTEGER PRIMARY KEY,
    author_id INTEGER NOT NULL
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER NOT NULL,
    user_id INTEGER
) STRICT;
INSERT INTO "author_sweeps" VALUES(91,90,1000,100);
CREATE TABLE authorization_codes (
    hash BLOB PRIMARY KEY NOT NULL,
    user_id INTEGER NOT NULL,
    application_id INTEGER NOT NULL,
    scopes TEXT NOT NULL,
    expires_at_ms INTEGER NOT NULL,
    redirect_uri TEXT NOT NULL,
    redirect_named INTEGER NOT NULL,
    challenge TEXT,
    nonce TEXT,
    guild_id INTEGER,
    permissions INTEGER,
    installs INTEGER NOT NULL,
    channel_id INTEGER,
    used INTEGER NOT NULL,
    FOREIGN KEY (user_id, application_id) REFERENCES authorizations (user_id, application_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
INSERT INTO "authorization_codes" VALUES(X'09F7',100,103,'["openid"]',15,'https://a.example/b',0,'c','n',1000,4503599627370496,1,1002,1);
CREATE TABLE authorizations (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    application_id INTEGER NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    scopes TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    PRIMARY KEY (user_id, application_id)
) STRICT;
INSERT INTO "authorizations" VALUES(100,103,'["openid"]',14);
CREATE TABLE automod_rules (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    creator_id INTEGER NOT NULL,
    editor_id INTEGER NOT NULL,
    name TEXT NOT NULL,
    trigger_type INTEGER NOT NULL,
    enabled INTEGER NOT NULL,
    keywords TEXT NOT NULL,
    patterns TEXT NOT NULL,
    allow_list TEXT NOT NULL,
    presets TEXT NOT NULL,
    mention_limit INTEGER NOT NULL,
    mention_raids INTEGER NOT NULL,
    actions TEXT NOT NULL,
    exempt_roles TEXT NOT NULL,
    exempt_channels TEXT NOT NULL
) STRICT;
INSERT INTO "automod_rules" VALUES(931,1000,100,101,'Wörter',1,1,'["cat*"]','["\\bd.g\\b"]','["catalog"]','[1,3]',5,1,'[{"type":2,"custom_message":"No","channel_id":1002,"duration_s":60}]','[1003]','[1002]');
CREATE TABLE ban_sweeps (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    oldest INTEGER NOT NULL,
    newest INTEGER NOT NULL, action_id INTEGER,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "ban_sweeps" VALUES(1000,101,1,4611686018427387904,950);
CREATE TABLE bans (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    reason TEXT, id INTEGER NOT NULL DEFAULT 0, reason_shown INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "bans" VALUES(1000,101,'spam',930,1);
CREATE TABLE bridge_changes (
    id INTEGER PRIMARY KEY,
    channel_id INTEGER NOT NULL
        REFERENCES bridged_channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    stream_id INTEGER NOT NULL,
    message_id INTEGER NOT NULL
, is_removal INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO "bridge_changes" VALUES(842,1002,1002,8,1);
CREATE TABLE bridge_consents (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    enabled INTEGER NOT NULL,
    changed_at_ms INTEGER NOT NULL,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "bridge_consents" VALUES(1000,100,1,2199023255552);
CREATE TABLE bridge_members (
    id INTEGER PRIMARY KEY
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    roles TEXT NOT NULL,
    timeout_until_ms INTEGER NOT NULL
, is_banned INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO "bridge_members" VALUES(90,'[4611686018427387904]',2199023255552,1);
CREATE TABLE bridge_pairs (
    channel_id INTEGER NOT NULL
        REFERENCES bridged_channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id INTEGER NOT NULL,
    stream_id INTEGER NOT NULL,
    remote_id INTEGER NOT NULL,
    after_id INTEGER NOT NULL,
    outbound INTEGER NOT NULL,
    version TEXT NOT NULL,
    removed INTEGER NOT NULL,
    PRIMARY KEY (channel_id, id)
) STRICT;
INSERT INTO "bridge_pairs" VALUES(1002,8,1002,4611686018427387904,9,1,'0/',1);
CREATE TABLE bridge_streams (
    id INTEGER PRIMARY KEY,
    channel_id INTEGER NOT NULL
        REFERENCES bridged_channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    remote_id INTEGER NOT NULL,
    last_id INTEGER NOT NULL
) STRICT;
INSERT INTO "bridge_streams" VALUES(1002,1002,4611686018427387904,7);
CREATE TABLE bridge_titles (
    id INTEGER PRIMARY KEY,
    channel_id INTEGER NOT NULL
        REFERENCES bridged_channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    outbound INTEGER NOT NULL,
    digest TEXT NOT NULL
) STRICT;
INSERT INTO "bridge_titles" VALUES(1002,1002,1,'digest');
CREATE TABLE bridged_channels (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    import_id INTEGER NOT NULL,
    state TEXT NOT NULL,
    reason TEXT NOT NULL,
    webhook_id INTEGER NOT NULL,
    webhook_token BLOB,
    local_audience TEXT NOT NULL,
    remote_audience TEXT NOT NULL,
    first_id INTEGER NOT NULL,
    resumed_id INTEGER NOT NULL,
    skipped_id INTEGER NOT NULL,
    last_notice TEXT NOT NULL
, agreement TEXT, one_sided_ids TEXT NOT NULL DEFAULT '[]', withheld_id INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO "bridged_channels" VALUES(1002,1000,841,'paused','restored',4611686018427387904,X'00FF','here','there',5,6,9223372036854775807,'Tschüs','{"remote":{"everyone":0,"roles":{"4611686018427387904":1024},"exempt":[7],"is_adult":true},"accepted":[[8,-1,0]]}','[4611686018427387904]',10);
CREATE TABLE channels (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    type INTEGER NOT NULL,
    name TEXT NOT NULL,
    position INTEGER NOT NULL DEFAULT 0,
    parent_id INTEGER,
    topic TEXT,
    nsfw INTEGER NOT NULL DEFAULT 0,
    rate_limit_per_user INTEGER NOT NULL DEFAULT 0,
    overwrites TEXT NOT NULL DEFAULT '[]',
    bitrate INTEGER,
    user_limit INTEGER,
    rtc_region TEXT,
    video_quality_mode INTEGER,
    default_auto_archive_duration INTEGER,
    default_thread_rate_limit_per_user INTEGER,
    flags INTEGER NOT NULL DEFAULT 0,
    owner_id INTEGER
, pair TEXT, icon TEXT, link_previews INTEGER NOT NULL DEFAULT 1, nicks TEXT NOT NULL DEFAULT '[]', available_tags TEXT NOT NULL DEFAULT '[]', default_reaction_id INTEGER, default_reaction_name TEXT, default_sort_order INTEGER, default_forum_layout INTEGER, default_tag_setting TEXT, archived INTEGER NOT NULL DEFAULT 0, locked INTEGER NOT NULL DEFAULT 0, invitable INTEGER NOT NULL DEFAULT 1, auto_archive_duration INTEGER, archive_changed_ms INTEGER, created_at_ms INTEGER, name_words TEXT, applied_tags TEXT NOT NULL DEFAULT '[]', voice_encryption TEXT, published INTEGER NOT NULL DEFAULT 0, publish_apps INTEGER NOT NULL DEFAULT 0, archive_invite TEXT, renamed_by INTEGER, renamed_in_public INTEGER NOT NULL DEFAULT 0, bridge TEXT, bridged_title_ms INTEGER, creates_rooms INTEGER NOT NULL DEFAULT 0, temporary TEXT, questions INTEGER NOT NULL DEFAULT 0, answer_id INTEGER, answer_post_id INTEGER, contact INTEGER NOT NULL DEFAULT 0, roster TEXT) STRICT;
INSERT INTO "channels" VALUES(930,1000,12,'Café',0,1002,NULL,0,0,'[]',NULL,NULL,NULL,NULL,NULL,NULL,0,101,NULL,NULL,1,'[]','[]',NULL,NULL,NULL,NULL,NULL,1,1,0,60,1760000000007,1760000000006,'cafe','[1,2]',NULL,0,0,NULL,NULL,0,NULL,NULL,0,NULL,0,933,920,1,NULL);
INSERT INTO "channels" VALUES(951,1000,0,'deleted',0,NULL,NULL,0,0,'[]',NULL,NULL,NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,1,'[]','[]',NULL,NULL,NULL,NULL,NULL,0,0,1,NULL,NULL,NULL,NULL,'[]',NULL,0,0,NULL,NULL,0,NULL,NULL,0,NULL,0,NULL,NULL,0,NULL);
INSERT INTO "channels" VALUES(1001,1000,4,'talk',0,NULL,NULL,0,0,'[]',NULL,NULL,NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,1,'[]','[]',NULL,NULL,NULL,NULL,NULL,0,0,1,NULL,NULL,NULL,NULL,'[]',NULL,0,0,NULL,NULL,0,NULL,NULL,0,NULL,0,NULL,NULL,0,NULL);
INSERT INTO "channels" VALUES(1002,1000,2,'general',7,1001,'',1,5,'[{"id":1000,"type":0,"allow":4503599627370497,"deny":1024},{"id":101,"type":1,"allow":0,"deny":2048}]',64000,3,'home',2,60,9,32768,100,NULL,NULL,0,'[[100,"Keeper"]]','[{"id":7,"name":"solved","moderated":true,"emoji_id":1152921504606846976,"emoji_name":"✅"}]',1152921504606846976,'👍',1,2,'match_all',0,0,1,NULL,NULL,NULL,NULL,'[]','required',1,1,'readers',100,1,'{"audience":"digest","since_id":4611686018427387904,"agreement":null}',2199023255552,1,'{"lobby_id":1152921504606846976,"creator_id":100,"locked":true,"guest_ids":[101],"lobby_overwrites":[{"id":1000,"type":0,"allow":0,"deny":1024}],"edits":[{"id":101,"type":1,"allow":0,"deny":2048}],"moderated_fields":["name"],"reportable_until_id":2305843009213693952}',1,NULL,NULL,0,NULL);
INSERT INTO "channels" VALUES(1008,NULL,1,'',0,NULL,NULL,0,0,'[]',NULL,NULL,NULL,NULL,NULL,NULL,0,NULL,'100-101','i2',1,'[]','[]',NULL,NULL,NULL,NULL,NULL,0,0,1,NULL,NULL,NULL,NULL,'[]',NULL,0,0,NULL,NULL,0,NULL,NULL,0,NULL,0,NULL,NULL,0,'ab');
CREATE TABLE characters (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    avatar TEXT,
    tags TEXT NOT NULL DEFAULT '[]',
    source TEXT
) STRICT;
INSERT INTO "characters" VALUES(1008,100,'Mira','ab','[{"prefix":"[","suffix":"]"}]','abcde');
CREATE TABLE claim_requests (
    author_id INTEGER NOT NULL
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER NOT NULL,
    at_ms INTEGER NOT NULL,
    note TEXT NOT NULL,
    proof TEXT,
    PRIMARY KEY (author_id, user_id)
) STRICT;
INSERT INTO "claim_requests" VALUES(90,100,1000,2199023255552,'It is me','link');
CREATE TABLE claim_secrets (
    author_id INTEGER NOT NULL
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    kind TEXT NOT NULL,
    hash BLOB NOT NULL,
    expires_at_ms INTEGER NOT NULL,
    made_at_ms INTEGER NOT NULL,
    made INTEGER NOT NULL,
    guesses INTEGER NOT NULL, issuer_id INTEGER,
    PRIMARY KEY (author_id, kind)
) STRICT;
INSERT INTO "claim_secrets" VALUES(90,'code',X'01FF',4398046511104,2199023255552,2,3,7);
CREATE TABLE claims (
    author_id INTEGER PRIMARY KEY
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER NOT NULL,
    user_id INTEGER NOT NULL,
    proof TEXT NOT NULL,
    at_ms INTEGER NOT NULL,
    restored INTEGER NOT NULL
) STRICT;
INSERT INTO "claims" VALUES(90,1000,100,'code',2199023255552,1);
CREATE TABLE command_permissions (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id INTEGER NOT NULL,
    application_id INTEGER NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    command_id INTEGER REFERENCES commands (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    overwrites TEXT NOT NULL,
    PRIMARY KEY (guild_id, id)
) STRICT;
INSERT INTO "command_permissions" VALUES(1000,961,103,961,'[{"id":1003,"type":1,"permission":false}]');
CREATE TABLE commands (
    id INTEGER PRIMARY KEY,
    application_id INTEGER NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    version INTEGER NOT NULL,
    type INTEGER NOT NULL,
    name TEXT NOT NULL,
    description TEXT NOT NULL,
    name_localizations TEXT,
    description_localizations TEXT,
    options TEXT NOT NULL,
    default_member_permissions INTEGER,
    dm_permission INTEGER NOT NULL,
    contexts TEXT,
    integration_types TEXT NOT NULL,
    nsfw INTEGER NOT NULL
) STRICT;
INSERT INTO "commands" VALUES(961,103,1000,962,1,'roll','Roll a die','{"de":"würfeln"}','{"de":"Wirf einen Würfel"}','[{"type":10,"name":"n","description":"Sides","choices":[{"name":"6","value":6.5}]}]',4503599627370496,0,'[0,1]','[0,1]',1);
CREATE TABLE copies (
    channel_id INTEGER NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id INTEGER NOT NULL,
    source_channel_id INTEGER REFERENCES channels (id) ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED,
    source_id INTEGER NOT NULL,
    hidden INTEGER NOT NULL,
    PRIMARY KEY (channel_id, id)
) STRICT;
INSERT INTO "copies" VALUES(1002,957,1002,952,1);
CREATE TABLE credentials (
    user_id INTEGER PRIMARY KEY
        REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    password_hash TEXT NOT NULL
) STRICT;
INSERT INTO "credentials" VALUES(100,'$argon2id$v=19$m=8,t=1,p=1$c2FsdA$aGFzaA');
CREATE TABLE crossposts (
    message_id INTEGER NOT NULL,
    webhook_id INTEGER NOT NULL,
    source_channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    after_id INTEGER NOT NULL,
    copy_id INTEGER,
    PRIMARY KEY (message_id, webhook_id)
) STRICT;
INSERT INTO "crossposts" VALUES(501,971,1001,1002,502,503);
CREATE TABLE cursors (
    consumer TEXT PRIMARY KEY NOT NULL,
    n INTEGER NOT NULL
) STRICT;
INSERT INTO "cursors" VALUES('unread',9);
CREATE TABLE deleted_channels (
    channel_id INTEGER PRIMARY KEY
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    action_id INTEGER NOT NULL REFERENCES moderator_actions (id) DEFERRABLE INITIALLY DEFERRED
) STRICT;
INSERT INTO "deleted_channels" VALUES(951,950);
CREATE TABLE deleted_guilds (
    guild_id INTEGER PRIMARY KEY NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
CREATE TABLE departures (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    expelled INTEGER NOT NULL,
    queued INTEGER NOT NULL,
    mute INTEGER NOT NULL,
    deaf INTEGER NOT NULL,
    timeout_until_ms INTEGER, demoted INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "departures" VALUES(1000,101,1,1,1,1,4398046511104,1);
CREATE TABLE device_uses (
    device_id INTEGER PRIMARY KEY
        REFERENCES devices (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    sent_at_ms INTEGER,
    fault TEXT
) STRICT;
INSERT INTO "device_uses" VALUES(998,1760000000012,'The key is wrong.');
CREATE TABLE devices (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    login BLOB NOT NULL REFERENCES tokens (hash) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    provider TEXT NOT NULL,
    mark BLOB NOT NULL,
    address BLOB NOT NULL,
    key TEXT NOT NULL,
    auth BLOB NOT NULL,
    name TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL
) STRICT;
INSERT INTO "devices" VALUES(998,100,X'E0E1E2E3E4E5E6E7E8E9EAEBECEDEEEFF0F1F2F3F4F5F6F7F8F9FAFBFCFDFEFF','web_push',X'08F8',X'08F9','BAB',X'08FA','Firefox',1760000000011);
CREATE TABLE digests (
    user_id INTEGER PRIMARY KEY
        REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    sent_at_ms INTEGER NOT NULL,
    message_id INTEGER NOT NULL
) STRICT;
INSERT INTO "digests" VALUES(100,10,991);
CREATE TABLE dismissed_mentions (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    message_id INTEGER NOT NULL,
    PRIMARY KEY (user_id, message_id)
) STRICT;
INSERT INTO "dismissed_mentions" VALUES(100,499);
CREATE TABLE dm_cards (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    hash TEXT NOT NULL,
    key TEXT NOT NULL,
    recipient TEXT NOT NULL,
    published_at_ms INTEGER NOT NULL,
    PRIMARY KEY (user_id, hash)
) STRICT;
INSERT INTO "dm_cards" VALUES(100,'c1','a2V5','age1ann',2199023255552);
CREATE TABLE dm_key_files (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    card TEXT NOT NULL,
    name TEXT NOT NULL,
    version INTEGER NOT NULL,
    passkey_id INTEGER REFERENCES passkeys (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    data BLOB NOT NULL,
    PRIMARY KEY (user_id, card, name)
) STRICT;
INSERT INTO "dm_key_files" VALUES(100,'c1','passkey-971',2,971,X'08F8');
CREATE TABLE emoji_images (
    emoji_id INTEGER PRIMARY KEY REFERENCES emojis (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    data BLOB NOT NULL
) STRICT;
INSERT INTO "emoji_images" VALUES(1004,X'47494638396100FF');
CREATE TABLE emojis (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    roles TEXT NOT NULL DEFAULT '[]',
    user_id INTEGER,
    animated INTEGER NOT NULL DEFAULT 0,
    available INTEGER NOT NULL DEFAULT 1,
    managed INTEGER NOT NULL DEFAULT 0,
    require_colons INTEGER NOT NULL DEFAULT 1
) STRICT;
INSERT INTO "emojis" VALUES(1004,1000,'wave','[1003]',100,1,0,1,0);
CREATE TABLE ephemeral_messages (
    id INTEGER PRIMARY KEY,
    application_id INTEGER NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    record BLOB NOT NULL
) STRICT;
INSERT INTO "ephemeral_messages" VALUES(982,103,1002,100,X'0100');
CREATE TABLE erased_messages (
    channel_id INTEGER NOT NULL,
    id INTEGER NOT NULL,
    PRIMARY KEY (channel_id, id)
) STRICT;
INSERT INTO "erased_messages" VALUES(1002,958);
CREATE TABLE erasures (
    user_id INTEGER PRIMARY KEY REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    state INTEGER NOT NULL
) STRICT;
INSERT INTO "erasures" VALUES(101,1);
CREATE TABLE feeds (
    id INTEGER PRIMARY KEY REFERENCES webhooks (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER NOT NULL,
    sealed_url BLOB NOT NULL,
    is_public INTEGER NOT NULL,
    due_at_ms INTEGER,
    checked_at_ms INTEGER,
    succeeded_at_ms INTEGER,
    failures INTEGER NOT NULL,
    problem TEXT,
    etag TEXT,
    last_modified TEXT,
    digest BLOB NOT NULL,
    seen BLOB NOT NULL
, public_parts TEXT NOT NULL DEFAULT '') STRICT;
INSERT INTO "feeds" VALUES(971,1000,X'01FE',1,2199023255552,1099511627776,549755813888,2,'not_found','W/"a"','Fri, 15 Jan 2027 08:00:00 GMT',X'0002',X'0003','blog');
CREATE TABLE figures (
    step_s INTEGER NOT NULL,
    slot INTEGER NOT NULL,
    at_s INTEGER NOT NULL,
    minutes INTEGER NOT NULL,
    online INTEGER NOT NULL,
    messages INTEGER NOT NULL,
    in_voice INTEGER NOT NULL,
    busy_permille INTEGER NOT NULL,
    memory_bytes INTEGER NOT NULL,
    free_bytes INTEGER NOT NULL,
    lag_ms INTEGER NOT NULL,
    PRIMARY KEY (step_s, slot)
) STRICT;
INSERT INTO "figures" VALUES(60,7,420,2,3,4,5,6,8589934592,4398046511104,9);
CREATE TABLE file_senders (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
CREATE TABLE former_access (
    author_id INTEGER NOT NULL
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL,
    thread INTEGER NOT NULL,
    allow INTEGER NOT NULL,
    deny INTEGER NOT NULL,
    PRIMARY KEY (author_id, channel_id)
) STRICT;
INSERT INTO "former_access" VALUES(90,1001,1,1125899906842624,2);
CREATE TABLE former_addresses (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    link_hash BLOB NOT NULL,
    address BLOB NOT NULL,
    hash BLOB NOT NULL,
    verified_at_ms INTEGER NOT NULL,
    session_id INTEGER
) STRICT;
INSERT INTO "former_addresses" VALUES(976,100,X'0DF3',X'0E',X'0F',12,975);
CREATE TABLE former_names (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    folded TEXT NOT NULL,
    until_ms INTEGER NOT NULL,
    PRIMARY KEY (guild_id, user_id, name)
) STRICT;
INSERT INTO "former_names" VALUES(1000,101,'Röb','röb',2199023255552);
CREATE TABLE guest_visits (
    user_id INTEGER PRIMARY KEY REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER NOT NULL,
    knock_id TEXT NOT NULL,
    address BLOB
) STRICT;
INSERT INTO "guest_visits" VALUES(100,1000,'0f3a',X'05FC');
CREATE TABLE guild_exports (
    guild_id INTEGER PRIMARY KEY REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id INTEGER NOT NULL,
    created_at_ms INTEGER NOT NULL,
    status INTEGER NOT NULL,
    messages INTEGER NOT NULL,
    files INTEGER NOT NULL,
    size_bytes INTEGER
) STRICT;
INSERT INTO "guild_exports" VALUES(1000,998,1760000000008,3,2,1,8589934592);
CREATE TABLE guilds (
    id INTEGER PRIMARY KEY,
    name TEXT NOT NULL,
    owner_id INTEGER NOT NULL REFERENCES users (id) DEFERRABLE INITIALLY DEFERRED,
    icon TEXT,
    description TEXT,
    afk_channel_id INTEGER,
    afk_timeout INTEGER NOT NULL DEFAULT 300,
    system_channel_id INTEGER,
    system_channel_flags INTEGER NOT NULL DEFAULT 0,
    rules_channel_id INTEGER,
    verification_level INTEGER NOT NULL DEFAULT 0,
    default_message_notifications INTEGER NOT NULL DEFAULT 0,
    explicit_content_filter INTEGER NOT NULL DEFAULT 0,
    preferred_locale TEXT NOT NULL DEFAULT 'en-US',
    mfa_level INTEGER NOT NULL DEFAULT 0,
    nsfw_level INTEGER NOT NULL DEFAULT 0
, features TEXT NOT NULL DEFAULT '[]', public_updates_channel_id INTEGER, safety_alerts_channel_id INTEGER, premium_progress_bar_enabled INTEGER NOT NULL DEFAULT 0, splash TEXT, discovery_splash TEXT, banner TEXT, bots_capped INTEGER NOT NULL DEFAULT 0, home_header TEXT, vanity_code TEXT, invites_disabled_until_ms INTEGER, dms_disabled_until_ms INTEGER, raid_protection INTEGER NOT NULL DEFAULT 1, raid_limit INTEGER, raid_detected_at_ms INTEGER, raid_until_ms INTEGER, raid_counts_from_ms INTEGER, widget_enabled INTEGER NOT NULL DEFAULT 0, widget_channel_id INTEGER, widget_code TEXT, greeting_text TEXT, greeting_channel_id INTEGER, greeting_sender_id INTEGER, auto_role TEXT, greeting_inherited INTEGER NOT NULL DEFAULT 0, contact_channel_id INTEGER, contact_role_id INTEGER, issue_url TEXT) STRICT;
INSERT INTO "guilds" VALUES(1000,'Gärten 🌱',100,'i1','It''s "here"
',1002,60,1002,3,1002,1,1,2,'de',1,2,'["COMMUNITY"]',1002,1002,1,'s1','s2','b1',0,'h1','den',2199023255552,4398046511104,0,30,1099511627776,8796093022208,549755813888,1,1002,'aB3','Welcome, {member}!',1002,100,'{"role_id":1003,"author_id":100,"used_role_ids":[1003]}',1,1002,1003,'https://bugs.example/{number}');
CREATE TABLE harvests (
    user_id INTEGER PRIMARY KEY
        REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id INTEGER NOT NULL,
    created_at_ms INTEGER NOT NULL,
    status INTEGER NOT NULL,
    completed_at_ms INTEGER
) STRICT;
INSERT INTO "harvests" VALUES(100,999,1760000000009,3,1760000000010);
CREATE TABLE identities (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    issuer TEXT NOT NULL,
    subject TEXT NOT NULL
, refresh_token BLOB, sent_at_ms INTEGER, unconfirmed_since_ms INTEGER, locked INTEGER NOT NULL DEFAULT 0, grants TEXT NOT NULL DEFAULT '[]') STRICT;
INSERT INTO "identities" VALUES(972,100,'https://login.example.org','a-1',X'7365616C6564',2199023255552,1099511627776,1,'["1/2"]');
CREATE TABLE import_cursors (
    import_id INTEGER NOT NULL REFERENCES imports (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    last_id INTEGER NOT NULL,
    PRIMARY KEY (import_id, channel_id)
) STRICT;
INSERT INTO "import_cursors" VALUES(841,1002,4611686018427387904);
CREATE TABLE imported_authors (
    id INTEGER PRIMARY KEY REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    mark TEXT NOT NULL,
    foreign_id INTEGER,
    username TEXT NOT NULL,
    folded TEXT NOT NULL,
    nick TEXT,
    roles TEXT NOT NULL,
    banned INTEGER NOT NULL,
    pictured INTEGER NOT NULL,
    state INTEGER NOT NULL
) STRICT;
INSERT INTO "imported_authors" VALUES(90,1000,'ab12',2305843009213693952,'cy','cy
cÿ','Cÿ','[1002]',1,1,1);
CREATE TABLE imported_pages (
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    first_id INTEGER NOT NULL,
    last_id INTEGER NOT NULL,
    ids BLOB NOT NULL,
    PRIMARY KEY (channel_id, first_id)
) STRICT;
INSERT INTO "imported_pages" VALUES(1002,1,4611686018427387904,X'00000000000000000000000000000000');
CREATE TABLE imported_things (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    kind TEXT NOT NULL,
    id INTEGER NOT NULL,
    PRIMARY KEY (guild_id, kind, id)
) STRICT;
INSERT INTO "imported_things" VALUES(1000,'part',1002);
CREATE TABLE imports (
    id INTEGER PRIMARY KEY,
    state TEXT NOT NULL,
    kind TEXT NOT NULL,
    path TEXT NOT NULL,
    address TEXT,
    token BLOB,
    source_guild_id INTEGER,
    guild_id INTEGER,
    name TEXT NOT NULL,
    owner_id INTEGER,
    follow INTEGER NOT NULL,
    open_channels INTEGER NOT NULL,
    checked TEXT,
    done TEXT NOT NULL,
    messages_read INTEGER NOT NULL,
    phase TEXT NOT NULL,
    channel TEXT NOT NULL,
    losses TEXT NOT NULL,
    reason TEXT NOT NULL,
    subject TEXT NOT NULL,
    worked_ms INTEGER NOT NULL,
    started_at_ms INTEGER,
    fetched_at_ms INTEGER
) STRICT;
INSERT INTO "imports" VALUES(841,'stopped','discord','old.zip','https://old.example',X'00FF',1000,1000,'Den',100,1,1,'{"counts":{"channels":0,"threads":0,"roles":0,"emojis":0,"stickers":0,"members":0,"messages":9,"files":0,"file_bytes":0},"exact":true,"duration_s":0,"needed_bytes":0,"again":false,"closed":[{"id":4611686018427387904,"name":"a"}],"losses":[{"reason":"message_id_taken","subject":"täglich","count":2}]}','{"channels":0,"threads":0,"roles":0,"emojis":0,"stickers":0,"members":0,"messages":2,"files":0,"file_bytes":1099511627776}',4,'messages','täglich','[{"reason":"message_id_taken","subject":"täglich","count":2}]','disk_full','täglich',8589934592,2199023255552,4398046511104);
CREATE TABLE integrations (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    application_id INTEGER NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    bot_id INTEGER NOT NULL,
    user_id INTEGER NOT NULL,
    scopes TEXT NOT NULL, is_cap_deferred INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (guild_id, application_id)
) STRICT;
INSERT INTO "integrations" VALUES(1000,103,102,100,'["bot"]',1);
CREATE TABLE interactions (
    id INTEGER PRIMARY KEY,
    token_hash BLOB NOT NULL,
    application_id INTEGER NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    record TEXT NOT NULL,
    message_id INTEGER,
    loading INTEGER NOT NULL DEFAULT 0,
    modal TEXT
) STRICT;
INSERT INTO "interactions" VALUES(981,X'000A',103,1002,100,'[981,2,100]',982,1,'{"title":"Grüße"}');
CREATE TABLE invite_targets (
    code TEXT PRIMARY KEY NOT NULL
        REFERENCES invites (code) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_ids TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL
) STRICT;
INSERT INTO "invite_targets" VALUES('aB3','[101]',1760000000005);
CREATE TABLE invites (
    code TEXT PRIMARY KEY NOT NULL,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    inviter_id INTEGER,
    created_at_ms INTEGER NOT NULL,
    max_age_s INTEGER NOT NULL DEFAULT 0,
    max_uses INTEGER NOT NULL DEFAULT 0,
    uses INTEGER NOT NULL DEFAULT 0,
    temporary INTEGER NOT NULL DEFAULT 0
, role_ids TEXT NOT NULL DEFAULT '[]', streamer_id INTEGER, targeted INTEGER NOT NULL DEFAULT 0, guest INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO "invites" VALUES('aB3',1000,1002,100,1760000000002,60,9,1,1,'[1003]',100,1,1);
CREATE TABLE join_requests (
    id INTEGER NOT NULL,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    status TEXT NOT NULL,
    responses TEXT NOT NULL,
    invite_code TEXT,
    inviter_id INTEGER,
    role_ids TEXT NOT NULL,
    reviewer_id INTEGER,
    reviewed_at_ms INTEGER,
    rejection_reason TEXT,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "join_requests" VALUES(940,1000,101,'REJECTED','[{"field_type":"PARAGRAPH","label":"Why?","description":"","required":true,"placeholder":"","values":[],"choices":[],"response":"Tea"}]','aB3',100,'[1003]',100,1760000000004,'Full');
CREATE TABLE kept_blobs (
    action_id INTEGER NOT NULL
        REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    blob BLOB NOT NULL,
    message_id INTEGER,
    user_id INTEGER REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    asset TEXT, uploader_id INTEGER, size INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (action_id, name),
    FOREIGN KEY (action_id, message_id) REFERENCES kept_messages (action_id, id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
INSERT INTO "kept_blobs" VALUES(950,'a/b',X'0101010101010101010101010101010101010101010101010101010101010101',NULL,101,'{"path":"a/b","hash":"ab","blob":"AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=","type":"png","guild_id":1000,"user_id":101,"role_id":null,"channel_id":null,"emoji_id":null,"sticker_id":null,"uploader_id":null,"size":0}',NULL,0);
INSERT INTO "kept_blobs" VALUES(950,'956',X'0101010101010101010101010101010101010101010101010101010101010101',952,NULL,NULL,101,5);
CREATE TABLE kept_members (
    action_id INTEGER NOT NULL
        REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER NOT NULL,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    member TEXT,
    PRIMARY KEY (action_id, user_id)
) STRICT;
INSERT INTO "kept_members" VALUES(950,1000,101,'{"guild_id":1000,"user_id":101,"joined_at_ms":3,"nick":"Bobby","avatar":null,"roles":[953],"communication_disabled_until_ms":null,"deaf":false,"mute":false,"flags":0,"temporary":false,"bio":null,"banner":null,"holds":0,"guest_channel_id":null,"guest_host_id":null}');
CREATE TABLE kept_messages (
    id INTEGER NOT NULL,
    action_id INTEGER NOT NULL
        REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    author_id INTEGER REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    record BLOB NOT NULL,
    pinned_at_ms INTEGER,
    marks TEXT NOT NULL,
    PRIMARY KEY (action_id, id)
) STRICT;
INSERT INTO "kept_messages" VALUES(952,950,1002,101,X'0100',7,'[["cvA=","ZmlyZQ==",[100,101]]]');
CREATE TABLE kept_restrictions (
    id INTEGER PRIMARY KEY NOT NULL,
    kind TEXT NOT NULL,
    guild_id INTEGER REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    target_id INTEGER,
    name TEXT NOT NULL,
    backup TEXT NOT NULL,
    kept TEXT NOT NULL
) STRICT;
INSERT INTO "kept_restrictions" VALUES(970,'thread_member',1000,101,930,'Café','{}','[]');
CREATE TABLE kept_titles (
    thread_id INTEGER PRIMARY KEY
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    action_id INTEGER NOT NULL
        REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL
) STRICT;
INSERT INTO "kept_titles" VALUES(1002,950,101,'Spam');
CREATE TABLE known_devices (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    hash BLOB NOT NULL,
    seen_at_ms INTEGER NOT NULL,
    PRIMARY KEY (user_id, hash)
) STRICT;
INSERT INTO "known_devices" VALUES(100,X'04FC',11);
CREATE TABLE letters (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    content BLOB NOT NULL,
    due_at_ms INTEGER NOT NULL,
    expires_at_ms INTEGER NOT NULL,
    tries INTEGER NOT NULL
) STRICT;
INSERT INTO "letters" VALUES(990,100,X'03FD',8,9,2);
CREATE TABLE links (
    hash BLOB PRIMARY KEY NOT NULL,
    kind TEXT NOT NULL,
    user_id INTEGER REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    expires_at_ms INTEGER NOT NULL
) STRICT;
INSERT INTO "links" VALUES(X'04FB','reset',100,1760000000004);
CREATE TABLE login_codes (
    login BLOB PRIMARY KEY NOT NULL REFERENCES tokens (hash) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    link_hash BLOB NOT NULL,
    code_hash BLOB NOT NULL,
    started_at_ms INTEGER NOT NULL,
    address BLOB,
    token BLOB,
    device BLOB,
    approved INTEGER NOT NULL
, transfer BLOB) STRICT;
INSERT INTO "login_codes" VALUES(X'E0E1E2E3E4E5E6E7E8E9EAEBECEDEEEFF0F1F2F3F4F5F6F7F8F9FAFBFCFDFEFF',100,X'06FA',X'07F9',12,X'08',X'09',X'0A',1,X'0BF5');
CREATE TABLE mail_addresses (
    user_id INTEGER PRIMARY KEY
        REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    address BLOB NOT NULL,
    hash BLOB NOT NULL,
    verified_at_ms INTEGER
) STRICT;
INSERT INTO "mail_addresses" VALUES(100,X'01FF',X'02FE',7);
CREATE TABLE member_flags (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "member_flags" VALUES(1000,101);
CREATE TABLE members (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    joined_at_ms INTEGER NOT NULL,
    nick TEXT,
    avatar TEXT,
    roles TEXT NOT NULL DEFAULT '[]',
    communication_disabled_until_ms INTEGER,
    deaf INTEGER NOT NULL DEFAULT 0,
    mute INTEGER NOT NULL DEFAULT 0,
    flags INTEGER NOT NULL DEFAULT 0, temporary INTEGER NOT NULL DEFAULT 0, bio TEXT, banner TEXT, holds INTEGER NOT NULL DEFAULT 0, guest_channel_id INTEGER, guest_host_id INTEGER,
    PRIMARY KEY (guild_id, user_id)
) STRICT;
INSERT INTO "members" VALUES(1000,100,1420070400000,'Annie','a2','[1003]',1760000000001,1,1,2,1,'hi','b2',5,77,101);
INSERT INTO "members" VALUES(1000,101,1420070400000,NULL,NULL,'[1003]',NULL,0,0,0,0,NULL,NULL,0,NULL,NULL);
CREATE TABLE mentions (
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    message_id INTEGER NOT NULL,
    target_id INTEGER NOT NULL, author_id INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (channel_id, message_id, target_id)
) STRICT;
INSERT INTO "mentions" VALUES(1002,501,100,101);
CREATE TABLE message_locations (
    id INTEGER PRIMARY KEY,
    channel_id INTEGER NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    former_channel_ids TEXT NOT NULL
) STRICT;
INSERT INTO "message_locations" VALUES(958,1002,'[951]');
CREATE TABLE moderation_notices (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    kind TEXT NOT NULL,
    actor TEXT NOT NULL,
    reason TEXT,
    channel_id INTEGER,
    count INTEGER NOT NULL,
    sent_at_ms INTEGER,
    until_ms INTEGER,
    seen INTEGER NOT NULL
) STRICT;
INSERT INTO "moderation_notices" VALUES(929,101,1000,'timeout','moderator','Too loud',1002,2,1099511627776,2199023255552,1);
CREATE TABLE moderator_actions (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER,
    action_type INTEGER NOT NULL,
    target_id INTEGER,
    reason TEXT,
    effects TEXT NOT NULL,
    undoes INTEGER,
    undone INTEGER NOT NULL DEFAULT 0
, group_id INTEGER) STRICT;
INSERT INTO "moderator_actions" VALUES(950,1000,100,12,951,'tidy','[{"type":"channel_deleted","id":951},{"type":"role_deleted","role":{"id":953,"guild_id":1000,"name":"old","permissions":1125899906842624,"position":0,"color":0,"secondary_color":null,"tertiary_color":null,"hoist":false,"mentionable":false,"managed":false,"icon":null,"unicode_emoji":null,"flags":0,"bot_id":null}},{"type":"ban","ban":{"guild_id":1000,"user_id":101,"reason":"spam","id":0,"reason_shown":false},"added":true},{"type":"removed","user_ids":[101]},{"type":"field","subject":"channel","id":1002,"field":"topic","old":null,"new":"new"},{"type":"overwrite","channel_id":1002,"id":953,"old":{"id":953,"type":0,"allow":1,"deny":2},"new":null},{"type":"holders","role_id":953,"given":false,"user_ids":[100]},{"type":"channel_created","id":954,"name":"spam"},{"type":"role_created","id":955,"name":"evil"}]',949,1,949);
CREATE TABLE moderator_notes (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    author_id INTEGER NOT NULL,
    content TEXT NOT NULL
) STRICT;
INSERT INTO "moderator_notes" VALUES(930,1000,101,100,'Warned once');
CREATE TABLE notes (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    other_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    note TEXT NOT NULL,
    PRIMARY KEY (user_id, other_id)
) STRICT;
INSERT INTO "notes" VALUES(100,101,'owes me a book');
CREATE TABLE notification_decisions (
    user_id INTEGER NOT NULL PRIMARY KEY
        REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    data BLOB NOT NULL
) STRICT;
INSERT INTO "notification_decisions" VALUES(100,X'9199CD01F5CD03EACD03E807A56E65766572A472656164C0A0A0');
CREATE TABLE notification_settings (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id INTEGER NOT NULL,
    message_notifications INTEGER NOT NULL DEFAULT 3,
    muted INTEGER NOT NULL DEFAULT 0,
    mute_until_ms INTEGER,
    mute_window_s INTEGER,
    suppress_everyone INTEGER NOT NULL DEFAULT 0,
    suppress_roles INTEGER NOT NULL DEFAULT 0,
    mobile_push INTEGER NOT NULL DEFAULT 1,
    hide_muted_channels INTEGER NOT NULL DEFAULT 0,
    mute_scheduled_events INTEGER NOT NULL DEFAULT 0,
    notify_highlights INTEGER NOT NULL DEFAULT 0,
    flags INTEGER NOT NULL DEFAULT 0,
    version INTEGER NOT NULL DEFAULT 0,
    overrides TEXT NOT NULL DEFAULT '[]',
    PRIMARY KEY (user_id, guild_id)
) STRICT;
INSERT INTO "notification_settings" VALUES(100,1000,1,1,1760000000003,900,1,1,0,1,1,1,2048,7,'[{"channel_id":1002,"message_notifications":2,"muted":true,"mute_until_ms":1760000000004,"mute_window_s":60,"collapsed":true,"flags":1}]');
CREATE TABLE objections (
    mark TEXT PRIMARY KEY NOT NULL,
    state INTEGER NOT NULL
) STRICT;
INSERT INTO "objections" VALUES('cd34',1);
CREATE TABLE onboarding_answers (
    guild_id INTEGER NOT NULL,
    user_id INTEGER NOT NULL,
    option_ids TEXT NOT NULL,
    PRIMARY KEY (guild_id, user_id),
    FOREIGN KEY (guild_id, user_id)
        REFERENCES members (guild_id, user_id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
INSERT INTO "onboarding_answers" VALUES(1000,101,'[2]');
CREATE TABLE open_polls (
    message_id INTEGER PRIMARY KEY,
    channel_id INTEGER NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    ends_at_ms INTEGER NOT NULL
, original_ends_at_ms INTEGER) STRICT;
INSERT INTO "open_polls" VALUES(501,1002,2199023255552,4398046511104);
CREATE TABLE operator_log (
    id INTEGER PRIMARY KEY,
    at_ms INTEGER NOT NULL,
    uid INTEGER NOT NULL,
    action TEXT NOT NULL,
    target_id INTEGER NOT NULL
, person_id INTEGER NOT NULL DEFAULT 0, summary TEXT NOT NULL DEFAULT '', refused INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO "operator_log" VALUES(1009,1420070400000,0,'read_messages',1002,100,'Read messages of #text in Den',1);
CREATE TABLE origins (
    guild_id INTEGER PRIMARY KEY REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    service TEXT NOT NULL,
    foreign_id INTEGER NOT NULL,
    bot_token BLOB,
    bot_until_ms INTEGER NOT NULL,
    invite_code TEXT
) STRICT;
INSERT INTO "origins" VALUES(1000,'discord',1152921504606846976,X'007365616C6564',2199023255552,'aB3');
CREATE TABLE outbox (
    id INTEGER PRIMARY KEY,
    partition_id INTEGER NOT NULL,
    operation TEXT NOT NULL,
    params TEXT NOT NULL,
    body BLOB NOT NULL
) STRICT;
INSERT INTO "outbox" VALUES(4611686018427387904,5,'announce_commands','{"guild_id":1000}',X'C0');
CREATE TABLE owner_actions (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER,
    at_ms INTEGER NOT NULL,
    is_deletion INTEGER NOT NULL
, automations TEXT NOT NULL DEFAULT '[]') STRICT;
INSERT INTO "owner_actions" VALUES(959,1000,101,1760000000000,0,'["5f1c"]');
CREATE TABLE page_versions (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    page_id INTEGER NOT NULL,
    id INTEGER NOT NULL,
    author_id INTEGER NOT NULL,
    editor_ids TEXT NOT NULL,
    content TEXT NOT NULL,
    public INTEGER NOT NULL,
    action_id INTEGER REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    PRIMARY KEY (guild_id, page_id, id)
) STRICT;
INSERT INTO "page_versions" VALUES(1000,872,873,101,'[100,101]','# FAQ',1,950);
CREATE TABLE pages (
    channel_id INTEGER NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    message_id INTEGER NOT NULL,
    guild_id INTEGER NOT NULL,
    page_id INTEGER NOT NULL,
    author_id INTEGER NOT NULL,
    editor_id INTEGER NOT NULL,
    title TEXT,
    PRIMARY KEY (channel_id, message_id)
) STRICT;
INSERT INTO "pages" VALUES(1002,871,1000,872,100,101,'FAQ');
CREATE TABLE passkeys (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    credential_id BLOB NOT NULL,
    public_key BLOB NOT NULL,
    sign_count INTEGER NOT NULL,
    domain TEXT NOT NULL,
    name TEXT NOT NULL,
    used_at_ms INTEGER
) STRICT;
INSERT INTO "passkeys" VALUES(971,100,X'05FB',X'06FA',4294967295,'chat.example.org','Ann''s phone',12);
CREATE TABLE pin_acks (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    at_ms INTEGER NOT NULL,
    PRIMARY KEY (user_id, channel_id)
) STRICT;
INSERT INTO "pin_acks" VALUES(100,1002,1760000000005);
CREATE TABLE read_states (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    last_message_id INTEGER NOT NULL, unread_at_ms INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (user_id, channel_id)
) STRICT;
INSERT INTO "read_states" VALUES(100,1002,500,1420070400000);
CREATE TABLE receipts (
    hash BLOB PRIMARY KEY,
    fingerprint BLOB NOT NULL,
    at_ms INTEGER NOT NULL,
    result TEXT
) STRICT;
INSERT INTO "receipts" VALUES(X'01FE',X'02',2199023255552,'7');
CREATE TABLE recipients (
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    joined_at_ms INTEGER NOT NULL,
    open INTEGER NOT NULL DEFAULT 0, greeting_only INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (channel_id, user_id)
) STRICT;
INSERT INTO "recipients" VALUES(1008,100,1420070400000,1,0);
INSERT INTO "recipients" VALUES(1008,101,1420070400000,0,1);
CREATE TABLE recovery_codes (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    hash BLOB NOT NULL,
    PRIMARY KEY (user_id, hash)
) STRICT;
INSERT INTO "recovery_codes" VALUES(100,X'03FC');
CREATE TABLE relationships (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    other_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    type INTEGER NOT NULL,
    since_ms INTEGER NOT NULL,
    nickname TEXT,
    PRIMARY KEY (user_id, other_id)
) STRICT;
INSERT INTO "relationships" VALUES(100,101,1,1420070400000,'Bo');
CREATE TABLE report_authors (
    report_id INTEGER NOT NULL REFERENCES reports (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    author_id INTEGER NOT NULL,
    PRIMARY KEY (report_id, author_id)
) STRICT;
INSERT INTO "report_authors" VALUES(932,101);
CREATE TABLE report_files (
    id INTEGER PRIMARY KEY,
    report_id INTEGER NOT NULL REFERENCES reports (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    blob BLOB NOT NULL
) STRICT;
CREATE TABLE reports (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    reporter_id INTEGER REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER,
    category TEXT NOT NULL,
    comment TEXT NOT NULL,
    names TEXT NOT NULL,
    bio TEXT NOT NULL,
    channel_id INTEGER,
    channel_name TEXT NOT NULL,
    parent_id INTEGER,
    private_thread INTEGER NOT NULL,
    message_id INTEGER,
    context TEXT NOT NULL,
    state TEXT NOT NULL,
    answer TEXT NOT NULL,
    moderator_id INTEGER,
    decided_at_ms INTEGER,
    seen INTEGER NOT NULL
) STRICT;
INSERT INTO "reports" VALUES(932,1000,100,101,'spam','Again','["bob","Bo"]','hi',1002,'general',1001,1,498,'[{"id":498,"author_id":101,"author_name":"Bo","content":"Buy 🌱","files":["a.png"],"attachments":[],"age_restricted":false,"is_verified":null,"signed":""}]','actioned','Thanks',100,2199023255552,1);
CREATE TABLE request_logs (
    application_id INTEGER PRIMARY KEY
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    refusals TEXT NOT NULL
) STRICT;
INSERT INTO "request_logs" VALUES(103,'[{"source":"gateway","subject":"Identify","reason":"No","remedy":"Yes","code":0,"status":0,"details":[],"at_ms":3,"count":1}]');
CREATE TABLE retention_rules (
    target_id INTEGER PRIMARY KEY,
    guild_id INTEGER REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    revision INTEGER NOT NULL,
    limits TEXT NOT NULL,
    interim TEXT NOT NULL,
    wait_ms INTEGER NOT NULL,
    clock_ms INTEGER NOT NULL
, author_id INTEGER) STRICT;
INSERT INTO "retention_rules" VALUES(-1002,1000,1002,1152921504606846976,'{"message_days":30,"file_days":7,"audit_log_days":null,"keep_pins":false,"include_dms":false,"exempt":false}','{"message_days":90,"file_days":null,"audit_log_days":null,"keep_pins":true,"include_dms":false,"exempt":false}',5,1760000000000,100);
CREATE TABLE role_menus (
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id INTEGER NOT NULL,
    channel_id INTEGER NOT NULL,
    author_id INTEGER NOT NULL,
    has_buttons INTEGER NOT NULL,
    single_select INTEGER NOT NULL,
    options TEXT NOT NULL,
    PRIMARY KEY (guild_id, id)
) STRICT;
INSERT INTO "role_menus" VALUES(1000,941,1002,100,1,1,'[{"role_id":1003,"emoji":{"id":7,"name":"tea","animated":true},"label":"Tea"}]');
CREATE TABLE roles (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    permissions INTEGER NOT NULL DEFAULT 0,
    position INTEGER NOT NULL DEFAULT 0,
    color INTEGER NOT NULL DEFAULT 0,
    secondary_color INTEGER,
    tertiary_color INTEGER,
    hoist INTEGER NOT NULL DEFAULT 0,
    mentionable INTEGER NOT NULL DEFAULT 0,
    managed INTEGER NOT NULL DEFAULT 0,
    icon TEXT,
    unicode_emoji TEXT,
    flags INTEGER NOT NULL DEFAULT 0,
    bot_id INTEGER
) STRICT;
INSERT INTO "roles" VALUES(1000,1000,'@everyone',9007199254740991,0,0,NULL,NULL,0,0,0,NULL,NULL,0,NULL);
INSERT INTO "roles" VALUES(1003,1000,'makers',4503599627370496,2,16777215,1,2,1,1,1,'i2','🔥',1,102);
CREATE TABLE rosters (
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    position INTEGER NOT NULL,
    text TEXT NOT NULL,
    PRIMARY KEY (channel_id, position)
) STRICT;
INSERT INTO "rosters" VALUES(1008,1,'{}
AA==
');
CREATE TABLE saved_messages (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    message_id INTEGER NOT NULL,
    channel_id INTEGER NOT NULL,
    saved_at_ms INTEGER NOT NULL,
    due_at_ms INTEGER,
    told INTEGER NOT NULL DEFAULT 0, pushed INTEGER NOT NULL DEFAULT 1,
    PRIMARY KEY (user_id, message_id)
) STRICT;
INSERT INTO "saved_messages" VALUES(100,498,1002,1760000000006,1760000000007,1,0);
CREATE TABLE scheduled_events (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    creator_id INTEGER,
    name TEXT NOT NULL,
    entity_type INTEGER NOT NULL,
    start_ms INTEGER NOT NULL,
    end_ms INTEGER,
    description TEXT,
    image TEXT,
    channel_id INTEGER,
    location TEXT,
    status INTEGER NOT NULL,
    stage_id INTEGER,
    rule TEXT,
    exceptions TEXT NOT NULL,
    reminded INTEGER NOT NULL,
    empty_since_ms INTEGER,
    due_ms INTEGER NOT NULL
, past_dates TEXT NOT NULL DEFAULT '[]') STRICT;
INSERT INTO "scheduled_events" VALUES(871,1000,100,'Saatgut 🌱',1,2199023255552,2199023255553,'Bring some','c1',1002,'Shed',2,872,'{"start_ms":2199023255552,"frequency":2,"interval":2,"weekdays":[0,6],"n_weekdays":[[2,0]],"months":[2],"month_days":[-1],"end_ms":4398046511104,"time_zone":"Europe/Berlin"}','[{"original_ms":2199023255552,"start_ms":1,"end_ms":2,"is_canceled":true}]',1,2199023255554,2199023255555,'[{"original_ms":2199023255543,"start_ms":3,"end_ms":4,"is_canceled":true}]');
CREATE TABLE scheduled_logins (
    scheduled_id INTEGER PRIMARY KEY
        REFERENCES scheduled_messages (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    login BLOB NOT NULL
) STRICT;
INSERT INTO "scheduled_logins" VALUES(1009,X'01FF');
CREATE TABLE scheduled_messages (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL,
    due_at_ms INTEGER NOT NULL,
    content TEXT NOT NULL,
    reply_to INTEGER,
    ping INTEGER NOT NULL DEFAULT 1,
    tried_at_ms INTEGER,
    error_code INTEGER,
    error TEXT
, files TEXT NOT NULL DEFAULT '[]', stickers TEXT NOT NULL DEFAULT '[]', pushed INTEGER NOT NULL DEFAULT 1, public INTEGER NOT NULL DEFAULT 0, restricted INTEGER NOT NULL DEFAULT 0, character TEXT, ciphertext BLOB, roster TEXT) STRICT;
INSERT INTO "scheduled_messages" VALUES(1009,100,1002,1760000000008,'good morning',498,0,1760000000009,50013,'Missing Permissions','[[1012,"b.png",5,"B/c=",null,null,null,null,null,null,null,false,null]]','[[1009,"wave",1]]',0,1,1,'[1008,"Mira","ab"]',X'00FF','ab');
CREATE TABLE second_factors (
    user_id INTEGER PRIMARY KEY
        REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    secret BLOB NOT NULL,
    step INTEGER NOT NULL
) STRICT;
INSERT INTO "second_factors" VALUES(100,X'02FD',58666667);
CREATE TABLE security_events (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    type TEXT NOT NULL,
    detail TEXT,
    target_id INTEGER,
    session_id INTEGER,
    os TEXT,
    platform TEXT,
    alert INTEGER NOT NULL
, skeleton TEXT) STRICT;
INSERT INTO "security_events" VALUES(974,100,'app_authorized','Wiki',300,975,'Linux','Firefox',1,'wiki');
CREATE TABLE settings (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    kind INTEGER NOT NULL,
    data BLOB NOT NULL,
    PRIMARY KEY (user_id, kind)
) STRICT;
INSERT INTO "settings" VALUES(100,1,X'0A00FF');
CREATE TABLE signing_keys (
    id INTEGER PRIMARY KEY,
    private_key BLOB NOT NULL
) STRICT;
INSERT INTO "signing_keys" VALUES(973,X'0CF4');
CREATE TABLE sounds (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    volume_ppm INTEGER NOT NULL,
    emoji_id INTEGER,
    emoji_name TEXT,
    user_id INTEGER
) STRICT;
INSERT INTO "sounds" VALUES(945,1000,'Tröte',5,7,'📯',100);
CREATE TABLE stickers (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    description TEXT,
    tags TEXT NOT NULL,
    format_type INTEGER NOT NULL,
    user_id INTEGER,
    available INTEGER NOT NULL DEFAULT 1
) STRICT;
INSERT INTO "stickers" VALUES(1009,1000,'hello','a hand','👋',4,100,0);
CREATE TABLE stored_settings (
    id INTEGER PRIMARY KEY,
    revision INTEGER NOT NULL,
    content BLOB NOT NULL
) STRICT;
INSERT INTO "stored_settings" VALUES(1,3,X'7365616C6564');
CREATE TABLE stream_positions (
    user_id INTEGER NOT NULL,
    generation INTEGER NOT NULL,
    last_offset INTEGER NOT NULL,
    at_ms INTEGER NOT NULL,
    PRIMARY KEY (user_id, generation)
) STRICT;
INSERT INTO "stream_positions" VALUES(100,2251799813685248,3,2199023255552);
CREATE TABLE templates (
    code TEXT PRIMARY KEY NOT NULL,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    creator_id INTEGER NOT NULL,
    name TEXT NOT NULL,
    description TEXT,
    created_at_ms INTEGER NOT NULL,
    updated_at_ms INTEGER NOT NULL,
    content TEXT NOT NULL,
    usage_count INTEGER NOT NULL
, channel_ids TEXT) STRICT;
INSERT INTO "templates" VALUES('tE5',1000,100,'Garden','For gardeners',2199023255552,2199023255553,'{"name":"Gärten","description":null,"verification_level":0,"default_message_notifications":1,"explicit_content_filter":0,"preferred_locale":"de","afk_channel_id":null,"afk_timeout":300,"system_channel_id":"1","system_channel_flags":0,"roles":[{"id":0,"name":"@everyone","permissions":"1024","color":0,"colors":{"primary_color":0,"secondary_color":null,"tertiary_color":null},"hoist":false,"mentionable":false,"unicode_emoji":null,"icon":null}],"channels":[{"id":1,"type":0,"name":"news","position":0,"topic":null,"bitrate":64000,"user_limit":0,"nsfw":false,"rate_limit_per_user":0,"parent_id":null,"permission_overwrites":[{"id":"0","type":0,"allow":"0","deny":"2048"}],"default_auto_archive_duration":null,"default_thread_rate_limit_per_user":null,"available_tags":null,"default_reaction_emoji":null,"default_sort_order":null,"default_forum_layout":null,"default_tag_setting":null,"template":"","theme_color":null,"exact_type":5}],"region":null}',3,'[1,2]');
CREATE TABLE thread_counts (
    thread_id INTEGER PRIMARY KEY
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    starter_id INTEGER NOT NULL DEFAULT 0,
    messages INTEGER NOT NULL DEFAULT 0,
    sent INTEGER NOT NULL DEFAULT 0,
    last_id INTEGER NOT NULL DEFAULT 0
, is_summarized INTEGER NOT NULL DEFAULT 0, last_reply_id INTEGER NOT NULL DEFAULT 0, last_author_id INTEGER NOT NULL DEFAULT 0, other_reply_id INTEGER NOT NULL DEFAULT 0, solved INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO "thread_counts" VALUES(930,931,2,3,934,1,934,101,933,1);
CREATE TABLE thread_members (
    thread_id INTEGER NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL,
    guild_id INTEGER NOT NULL,
    joined_at_ms INTEGER NOT NULL,
    PRIMARY KEY (thread_id, user_id),
    FOREIGN KEY (guild_id, user_id) REFERENCES members (guild_id, user_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;
INSERT INTO "thread_members" VALUES(930,101,1000,1760000000006);
CREATE TABLE token_uses (
    hash BLOB PRIMARY KEY NOT NULL
        REFERENCES tokens (hash) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    used_at_ms INTEGER NOT NULL
) STRICT;
INSERT INTO "token_uses" VALUES(X'E0E1E2E3E4E5E6E7E8E9EAEBECEDEEEFF0F1F2F3F4F5F6F7F8F9FAFBFCFDFEFF',1760000000003);
CREATE TABLE tokens (
    hash BLOB PRIMARY KEY NOT NULL,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    created_at_ms INTEGER NOT NULL
, os TEXT, platform TEXT, address BLOB, session_id INTEGER, method_id INTEGER) STRICT;
INSERT INTO "tokens" VALUES(X'E0E1E2E3E4E5E6E7E8E9EAEBECEDEEEFF0F1F2F3F4F5F6F7F8F9FAFBFCFDFEFF',100,1760000000000,'Linux','Firefox',X'00FF',975,970);
CREATE TABLE upload_parts (
    upload_name TEXT NOT NULL
        REFERENCES uploads (name) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    start INTEGER NOT NULL,
    blob BLOB NOT NULL,
    PRIMARY KEY (upload_name, start)
) STRICT;
INSERT INTO "upload_parts" VALUES('xyz',4,X'07FA');
CREATE TABLE uploads (
    name TEXT PRIMARY KEY NOT NULL,
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    created_at_ms INTEGER NOT NULL,
    filename TEXT NOT NULL,
    size INTEGER NOT NULL,
    blob BLOB,
    content_type TEXT,
    width INTEGER,
    height INTEGER,
    placeholder TEXT
, duration_ms INTEGER, animated INTEGER NOT NULL DEFAULT 0, received_bytes INTEGER NOT NULL DEFAULT 0, epoch INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO "uploads" VALUES('xyz',1002,100,1760000000006,'a b.png',6,X'07F9','image/png',3,2,'AAAA',1500,1,8,2);
CREATE TABLE used_challenges (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    challenge BLOB NOT NULL,
    expires_at_ms INTEGER NOT NULL,
    PRIMARY KEY (user_id, challenge)
) STRICT;
INSERT INTO "used_challenges" VALUES(100,X'07F9',13);
CREATE TABLE users (
    id INTEGER PRIMARY KEY,
    username TEXT NOT NULL UNIQUE,
    global_name TEXT,
    avatar TEXT,
    bot INTEGER NOT NULL DEFAULT 0,
    flags INTEGER NOT NULL DEFAULT 0
, skeleton TEXT, imported_in INTEGER
    REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED, imported_name TEXT, guest INTEGER NOT NULL DEFAULT 0, dm_card TEXT) STRICT;
INSERT INTO "users" VALUES(90,'Imported-5a',NULL,NULL,0,0,NULL,1000,'cy',1,NULL);
INSERT INTO "users" VALUES(100,'ann','Ann','a1',1,1099511627776,'ann',NULL,NULL,0,'c1');
INSERT INTO "users" VALUES(101,'bob',NULL,NULL,0,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "users" VALUES(102,'bot',NULL,NULL,1,0,NULL,NULL,NULL,0,NULL);
CREATE TABLE vanity_addresses (
    guild_id INTEGER PRIMARY KEY REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    code TEXT NOT NULL UNIQUE,
    uses INTEGER NOT NULL DEFAULT 0
) STRICT;
INSERT INTO "vanity_addresses" VALUES(1000,'den',3);
CREATE TABLE visits (
    user_id INTEGER PRIMARY KEY REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    day INTEGER NOT NULL
) STRICT;
INSERT INTO "visits" VALUES(101,20000);
CREATE TABLE voice_remotes (
    id INTEGER PRIMARY KEY,
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    login BLOB NOT NULL REFERENCES tokens (hash) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    hash BLOB NOT NULL,
    name TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    expires_at_ms INTEGER,
    mobile INTEGER NOT NULL
, sets_activity INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO "voice_remotes" VALUES(997,100,X'E0E1E2E3E4E5E6E7E8E9EAEBECEDEEEFF0F1F2F3F4F5F6F7F8F9FAFBFCFDFEFF',X'05FB','Gaming PC',12,13,1,1);
CREATE TABLE waiting_users (
    user_id INTEGER NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    partition_id INTEGER NOT NULL,
    PRIMARY KEY (user_id, partition_id)
) STRICT;
CREATE TABLE webhook_uses (
    webhook_id INTEGER PRIMARY KEY
        REFERENCES webhooks (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    used_at_ms INTEGER NOT NULL
) STRICT;
INSERT INTO "webhook_uses" VALUES(971,2199023255552);
CREATE TABLE webhooks (
    id INTEGER PRIMARY KEY,
    guild_id INTEGER NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id INTEGER NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    token_hash BLOB NOT NULL,
    sealed_token BLOB NOT NULL,
    avatar TEXT,
    user_id INTEGER,
    application_id INTEGER
, source_guild_id INTEGER, source_channel_id INTEGER, former_user_id INTEGER, role_id INTEGER, tag_id INTEGER, outlives_creator INTEGER NOT NULL DEFAULT 0, recovered_ids TEXT NOT NULL DEFAULT '[]') STRICT;
INSERT INTO "webhooks" VALUES(971,1000,1002,'Ann''s builds',X'0008',X'09FF','w1',100,7,1000,1001,101,972,973,1,'[101,101]');
CREATE TABLE welcomes (
    guild_id INTEGER PRIMARY KEY REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    description TEXT,
    channels TEXT NOT NULL,
    form_description TEXT,
    form_fields TEXT NOT NULL,
    form_changed_at_ms INTEGER,
    onboarding_enabled INTEGER NOT NULL,
    onboarding_mode INTEGER NOT NULL,
    prompts TEXT NOT NULL,
    default_channel_ids TEXT NOT NULL,
    guide_enabled INTEGER NOT NULL,
    guide_message TEXT NOT NULL,
    guide_author_ids TEXT NOT NULL,
    first_steps TEXT NOT NULL,
    resources TEXT NOT NULL
) STRICT;
INSERT INTO "welcomes" VALUES(1000,'Hello','[{"channel_id":1002,"title":"Hi","description":"Say hi","emoji_id":null,"emoji_name":"👋","talk":true}]','Read this','[{"field_type":"PARAGRAPH","label":"Why?","description":"","required":true,"placeholder":"","values":[],"choices":[],"response":null}]',1760000000003,1,1,'[{"id":1,"title":"Tea?","options":[{"id":2,"title":"Yes","description":"","emoji_id":null,"emoji_name":null,"role_ids":[],"channel_ids":[]}],"single_select":false,"required":false,"in_onboarding":true,"type":0}]','[1002]',1,'Look around','[100]','[{"channel_id":1002,"title":"Hi","description":"Say hi","emoji_id":null,"emoji_name":"👋","talk":true}]','[{"channel_id":1002,"title":"Hi","description":"Say hi","emoji_id":null,"emoji_name":"👋","talk":true}]');
CREATE UNIQUE INDEX idx__sqlite_migrations_migration_set_name ON _sqlite_migrations (migration_set, name);
CREATE INDEX tokens_user ON tokens (user_id);
CREATE INDEX applications_owner ON applications (owner_id);
CREATE INDEX guilds_owner ON guilds (owner_id);
CREATE INDEX roles_guild ON roles (guild_id);
CREATE INDEX members_user ON members (user_id);
CREATE INDEX audit_log_guild ON audit_log (guild_id, id);
CREATE INDEX read_states_channel ON read_states (channel_id);
CREATE INDEX mentions_target ON mentions (target_id, channel_id, message_id);
CREATE UNIQUE INDEX channels_pair ON channels (pair);
CREATE INDEX recipients_user ON recipients (user_id);
CREATE INDEX emojis_guild ON emojis (guild_id);
CREATE INDEX bans_user ON bans (user_id);
CREATE INDEX invites_guild ON invites (guild_id);
CREATE INDEX invites_channel ON invites (channel_id);
CREATE UNIQUE INDEX users_skeleton ON users (skeleton);
CREATE UNIQUE INDEX accounts_claim ON accounts (claim);
CREATE INDEX links_user ON links (user_id);
CREATE INDEX relationships_other ON relationships (other_id);
CREATE INDEX notes_other ON notes (other_id);
CREATE INDEX pin_acks_channel ON pin_acks (channel_id);
CREATE INDEX mentions_message ON mentions (message_id);
CREATE INDEX ban_sweeps_user ON ban_sweeps (user_id);
CREATE INDEX assets_blob ON assets (blob);
CREATE INDEX assets_guild ON assets (guild_id, user_id);
CREATE INDEX assets_user ON assets (user_id);
CREATE INDEX assets_role ON assets (role_id);
CREATE INDEX assets_channel ON assets (channel_id);
CREATE INDEX assets_emoji ON assets (emoji_id);
CREATE INDEX attachments_blob ON attachments (blob);
CREATE INDEX attachments_channel ON attachments (channel_id);
CREATE INDEX attachments_message ON attachments (message_id, id);
CREATE INDEX uploads_blob ON uploads (blob);
CREATE INDEX uploads_channel ON uploads (channel_id);
CREATE INDEX uploads_user ON uploads (user_id);
CREATE INDEX uploads_created ON uploads (created_at_ms);
CREATE INDEX attachments_user ON attachments (user_id, size);
CREATE INDEX stickers_guild ON stickers (guild_id);
CREATE INDEX assets_sticker ON assets (sticker_id);
CREATE UNIQUE INDEX devices_user ON devices (user_id, mark);
CREATE INDEX devices_login ON devices (login);
CREATE INDEX mail_addresses_hash ON mail_addresses (hash);
CREATE INDEX letters_due ON letters (due_at_ms);
CREATE INDEX letters_user ON letters (user_id);
CREATE INDEX saved_messages_due ON saved_messages (told, due_at_ms);
CREATE INDEX scheduled_messages_user ON scheduled_messages (user_id);
CREATE INDEX scheduled_messages_due ON scheduled_messages (error_code, due_at_ms);
CREATE INDEX saved_messages_pushed ON saved_messages (user_id) WHERE pushed = 0;
CREATE INDEX devices_mark ON devices (mark);
CREATE INDEX attachments_scheduled ON attachments (scheduled_id) WHERE scheduled_id IS NOT NULL;
CREATE INDEX scheduled_messages_pushed ON scheduled_messages (user_id) WHERE pushed = 0;
CREATE UNIQUE INDEX passkeys_credential ON passkeys (credential_id);
CREATE INDEX passkeys_user ON passkeys (user_id);
CREATE UNIQUE INDEX identities_subject ON identities (issuer, subject);
CREATE UNIQUE INDEX identities_user ON identities (user_id, issuer);
CREATE INDEX application_emojis_application ON application_emojis (application_id);
CREATE INDEX webhooks_guild ON webhooks (guild_id);
CREATE INDEX webhooks_channel ON webhooks (channel_id);
CREATE INDEX commands_application ON commands (application_id, guild_id, version);
CREATE INDEX commands_guild ON commands (guild_id);
CREATE INDEX command_permissions_application ON command_permissions (application_id);
CREATE INDEX command_permissions_command ON command_permissions (command_id);
CREATE INDEX authorizations_application ON authorizations (application_id);
CREATE INDEX authorization_codes_authorization ON authorization_codes (user_id, application_id);
CREATE INDEX access_tokens_authorization ON access_tokens (user_id, application_id);
CREATE UNIQUE INDEX access_tokens_refresh ON access_tokens (refresh_hash);
CREATE INDEX integrations_application ON integrations (application_id);
CREATE INDEX interactions_application ON interactions (application_id);
CREATE INDEX interactions_channel ON interactions (channel_id);
CREATE INDEX interactions_user ON interactions (user_id);
CREATE INDEX ephemeral_messages_application ON ephemeral_messages (application_id);
CREATE INDEX ephemeral_messages_channel ON ephemeral_messages (channel_id);
CREATE INDEX ephemeral_messages_user ON ephemeral_messages (user_id);
CREATE INDEX join_requests_status ON join_requests (guild_id, status, id);
CREATE INDEX join_requests_user ON join_requests (user_id);
CREATE INDEX arrivals_user ON arrivals (user_id);
CREATE INDEX former_names_user ON former_names (user_id);
CREATE INDEX member_flags_user ON member_flags (user_id);
CREATE INDEX moderator_notes_user ON moderator_notes (user_id, guild_id);
CREATE INDEX automod_rules_guild ON automod_rules (guild_id);
CREATE INDEX appeals_guild ON appeals (guild_id, id);
CREATE INDEX appeals_user ON appeals (user_id);
CREATE INDEX channels_guild ON channels (guild_id, archived, id);
CREATE INDEX channels_parent ON channels (parent_id, archived, archive_changed_ms, id, type);
CREATE INDEX channels_active_threads ON channels (guild_id)
    WHERE archived = 0 AND type BETWEEN 10 AND 12;
CREATE INDEX thread_members_user ON thread_members (user_id, guild_id);
CREATE INDEX open_polls_channel ON open_polls (channel_id);
CREATE INDEX open_polls_end ON open_polls (ends_at_ms);
CREATE INDEX webhooks_source ON webhooks (source_channel_id);
CREATE INDEX crossposts_source ON crossposts (source_channel_id);
CREATE INDEX crossposts_channel ON crossposts (channel_id);
CREATE INDEX sounds_guild ON sounds (guild_id);
CREATE INDEX scheduled_events_guild ON scheduled_events (guild_id, status);
CREATE INDEX scheduled_events_due ON scheduled_events (due_ms);
CREATE INDEX attendances_member ON attendances (guild_id, user_id);
CREATE UNIQUE INDEX templates_guild ON templates (guild_id);
CREATE INDEX moderator_actions_guild ON moderator_actions (guild_id, id);
CREATE INDEX deleted_channels_action ON deleted_channels (action_id);
CREATE INDEX kept_members_user ON kept_members (user_id, guild_id);
CREATE INDEX kept_messages_id ON kept_messages (id);
CREATE INDEX kept_messages_channel ON kept_messages (channel_id);
CREATE INDEX kept_messages_author ON kept_messages (author_id, id);
CREATE INDEX kept_blobs_blob ON kept_blobs (blob);
CREATE INDEX kept_blobs_message ON kept_blobs (action_id, message_id);
CREATE INDEX kept_blobs_user ON kept_blobs (user_id);
CREATE INDEX channels_unarchived ON channels ((id + 0)) WHERE archived = 0;
CREATE INDEX import_cursors_channel ON import_cursors (channel_id);
CREATE INDEX users_imported ON users (imported_in) WHERE imported_in IS NOT NULL;
CREATE UNIQUE INDEX imported_authors_mark ON imported_authors (guild_id, mark);
CREATE INDEX imported_authors_name ON imported_authors (guild_id, username);
CREATE INDEX imported_authors_guild ON imported_authors (guild_id, id);
CREATE INDEX claims_user ON claims (user_id);
CREATE INDEX claims_guild ON claims (guild_id);
CREATE INDEX claim_requests_user ON claim_requests (user_id);
CREATE INDEX claim_requests_guild ON claim_requests (guild_id, at_ms);
CREATE INDEX author_sweeps_author ON author_sweeps (author_id);
CREATE INDEX operator_log_target ON operator_log (target_id, id);
CREATE INDEX departures_user ON departures (user_id);
CREATE INDEX copies_source ON copies (source_id);
CREATE INDEX copies_source_channel ON copies (source_channel_id);
CREATE INDEX copies_hidden ON copies (hidden) WHERE hidden = 1;
CREATE INDEX kept_titles_action ON kept_titles (action_id);
CREATE INDEX kept_titles_user ON kept_titles (user_id);
CREATE INDEX reports_guild ON reports (guild_id, id);
CREATE INDEX reports_reporter ON reports (reporter_id);
CREATE INDEX channels_owner ON channels (owner_id, guild_id) WHERE owner_id IS NOT NULL;
CREATE INDEX reports_user ON reports (user_id);
CREATE INDEX reports_channel ON reports (channel_id);
CREATE INDEX audit_log_target ON audit_log (target_id, guild_id, id);
CREATE INDEX moderator_actions_target ON moderator_actions (target_id);
CREATE INDEX moderator_notes_author ON moderator_notes (author_id);
CREATE INDEX operator_log_person ON operator_log (person_id, id);
CREATE INDEX invites_inviter ON invites (inviter_id);
CREATE INDEX webhooks_user ON webhooks (user_id);
CREATE INDEX report_authors_author ON report_authors (author_id);
CREATE INDEX waiting_users_partition ON waiting_users (partition_id, user_id);
CREATE INDEX retention_rules_guild ON retention_rules (guild_id);
CREATE INDEX retention_rules_channel ON retention_rules (channel_id);
CREATE INDEX attachments_channel_message ON attachments (channel_id, message_id);
CREATE UNIQUE INDEX voice_remotes_hash ON voice_remotes (hash);
CREATE INDEX voice_remotes_user ON voice_remotes (user_id);
CREATE INDEX voice_remotes_login ON voice_remotes (login);
CREATE INDEX report_files_blob ON report_files (blob);
CREATE INDEX report_files_report ON report_files (report_id);
CREATE INDEX accounts_deleted ON accounts (user_id) WHERE disabled = 3;
CREATE INDEX members_temporary ON members (guild_id) WHERE temporary = 1;
CREATE INDEX emojis_unavailable ON emojis (guild_id) WHERE available = 0;
CREATE INDEX stickers_unavailable ON stickers (guild_id) WHERE available = 0;
CREATE INDEX moderator_actions_undone ON moderator_actions (id) WHERE undone = 1;
CREATE INDEX accounts_operator ON accounts (user_id) WHERE operator = 1;
CREATE INDEX imported_authors_objection ON imported_authors (mark);
CREATE INDEX channels_published ON channels (guild_id) WHERE published = 1;
CREATE INDEX archive_consents_user ON archive_consents (user_id);
CREATE INDEX bridged_channels_guild ON bridged_channels (guild_id);
CREATE INDEX bridge_streams_remote ON bridge_streams (channel_id, remote_id);
CREATE INDEX bridge_pairs_remote ON bridge_pairs (channel_id, remote_id);
CREATE INDEX bridge_pairs_stream ON bridge_pairs (stream_id);
CREATE INDEX bridge_pairs_undeleted ON bridge_pairs (channel_id, id) WHERE version = 'undeleted';
CREATE INDEX bridge_changes_order ON bridge_changes (channel_id, message_id);
CREATE INDEX bridge_consents_user ON bridge_consents (user_id);
CREATE INDEX imported_pages_last ON imported_pages (channel_id, last_id);
CREATE INDEX upload_parts_blob ON upload_parts (blob);
CREATE INDEX receipts_by_time ON receipts (at_ms);
CREATE INDEX former_access_threads ON former_access (channel_id) WHERE thread = 1;
CREATE INDEX bridge_titles_channel ON bridge_titles (channel_id);
CREATE INDEX accounts_spare ON accounts (
    user_id, operator, disabled, locale, bio, pronouns, accent_color, claim, banner
) WHERE typeof(rowid) = 'integer';
CREATE INDEX credentials_spare ON credentials (
    user_id, password_hash
) WHERE typeof(rowid) = 'integer';
CREATE INDEX second_factors_spare ON second_factors (
    user_id, secret, step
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
CREATE INDEX roles_spare ON roles (
    id, guild_id, name, permissions, position, color, secondary_color, tertiary_color, hoist,
    mentionable, managed, icon, unicode_emoji, flags, bot_id
) WHERE typeof(rowid) = 'integer';
CREATE INDEX thread_members_spare ON thread_members (
    thread_id, user_id, guild_id, joined_at_ms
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
CREATE INDEX commands_spare ON commands (
    id, application_id, guild_id, version, type, name, description, name_localizations,
    description_localizations, options, default_member_permissions, dm_permission, contexts,
    integration_types, nsfw
) WHERE typeof(rowid) = 'integer';
CREATE INDEX command_permissions_spare ON command_permissions (
    guild_id, id, application_id, command_id, overwrites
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
CREATE UNIQUE INDEX login_codes_link ON login_codes (link_hash);
CREATE UNIQUE INDEX login_codes_code ON login_codes (code_hash);
CREATE INDEX login_codes_user ON login_codes (user_id);
CREATE INDEX deleted_channels_spare ON deleted_channels (channel_id, action_id) WHERE typeof(rowid) = 'integer';
CREATE INDEX channels_by_guild ON channels (guild_id, id);
CREATE INDEX channels_by_parent ON channels (parent_id, id DESC, type, flags, created_at_ms);
CREATE INDEX channels_private ON channels (parent_id, archived, archive_changed_ms, id, type)
    WHERE type = 12;
CREATE INDEX thread_counts_last ON thread_counts (last_id);
CREATE INDEX audit_log_user ON audit_log (user_id, guild_id, id);
CREATE INDEX audit_log_action ON audit_log (guild_id, action_type, id);
CREATE INDEX users_bots ON users (id) WHERE bot = 1;
CREATE INDEX moderator_notes_guild ON moderator_notes (guild_id);
CREATE INDEX deleted_guilds_spare ON deleted_guilds (guild_id) WHERE typeof(rowid) = 'integer';
CREATE INDEX security_events_user ON security_events (user_id, id);
CREATE INDEX security_events_alerts ON security_events (user_id, id) WHERE alert = 1;
CREATE INDEX former_addresses_user ON former_addresses (user_id);
CREATE UNIQUE INDEX former_addresses_link ON former_addresses (link_hash);
CREATE INDEX tokens_spare ON tokens (hash, user_id, created_at_ms, os, platform, address, session_id, method_id) WHERE typeof(rowid) = 'integer';
CREATE INDEX channels_temporary ON channels (guild_id) WHERE temporary IS NOT NULL;
CREATE INDEX recipients_spare ON recipients (channel_id, user_id, joined_at_ms, open, greeting_only) WHERE typeof(rowid) = 'integer';
CREATE INDEX feeds_due ON feeds (due_at_ms);
CREATE INDEX kept_restrictions_guild ON kept_restrictions (guild_id);
CREATE INDEX kept_restrictions_user ON kept_restrictions (user_id);
CREATE INDEX owner_actions_guild ON owner_actions (guild_id, id);
CREATE INDEX owner_actions_user ON owner_actions (user_id);
CREATE INDEX moderator_actions_group ON moderator_actions (group_id, undone, id);
CREATE INDEX assets_uploader ON assets (uploader_id, size);
CREATE INDEX file_senders_user ON file_senders (user_id);
CREATE INDEX departures_spare ON departures (guild_id, user_id, expelled, queued, mute, deaf, timeout_until_ms, demoted) WHERE typeof(rowid) = 'integer';
CREATE INDEX integrations_spare ON integrations (guild_id, application_id, bot_id, user_id, scopes, is_cap_deferred) WHERE typeof(rowid) = 'integer';
CREATE INDEX security_events_skeleton ON security_events (skeleton, id) WHERE skeleton IS NOT NULL;
CREATE INDEX webhooks_spare ON webhooks (id, guild_id, channel_id, name, token_hash, sealed_token, avatar, user_id, application_id, source_guild_id, source_channel_id, former_user_id, role_id, tag_id, outlives_creator, recovered_ids) WHERE typeof(rowid) = 'integer';
CREATE INDEX kept_blobs_uploader ON kept_blobs (uploader_id, size);
CREATE INDEX moderation_notices_user ON moderation_notices (user_id, id);
CREATE INDEX moderation_notices_guild ON moderation_notices (guild_id);
CREATE INDEX owner_actions_spare ON owner_actions (id, guild_id, user_id, at_ms, is_deletion, automations) WHERE typeof(rowid) = 'integer';
CREATE INDEX channels_linked_answers ON channels (guild_id) WHERE answer_post_id IS NOT NULL;
CREATE INDEX thread_counts_unsummarized ON thread_counts (thread_id)
    WHERE is_summarized = 0 AND starter_id = thread_id;
CREATE INDEX message_locations_channel ON message_locations (channel_id);
CREATE INDEX pages_guild ON pages (guild_id, message_id);
CREATE INDEX pages_page ON pages (page_id);
CREATE INDEX pages_author ON pages (author_id);
CREATE INDEX pages_editor ON pages (editor_id);
CREATE INDEX page_versions_author ON page_versions (author_id, id);
CREATE INDEX page_versions_action ON page_versions (action_id);
CREATE INDEX guilds_spare ON guilds (id, name, owner_id, icon, description, afk_channel_id, afk_timeout, system_channel_id, system_channel_flags, rules_channel_id, verification_level, default_message_notifications, explicit_content_filter, preferred_locale, mfa_level, nsfw_level, features, public_updates_channel_id, safety_alerts_channel_id, premium_progress_bar_enabled, splash, discovery_splash, banner, bots_capped, home_header, vanity_code, invites_disabled_until_ms, dms_disabled_until_ms, raid_protection, raid_limit, raid_detected_at_ms, raid_until_ms, raid_counts_from_ms, widget_enabled, widget_channel_id, widget_code, greeting_text, greeting_channel_id, greeting_sender_id, auto_role, greeting_inherited, contact_channel_id, contact_role_id, issue_url) WHERE typeof(rowid) = 'integer';
CREATE INDEX members_spare ON members (guild_id, user_id, joined_at_ms, nick, avatar, roles, communication_disabled_until_ms, deaf, mute, flags, temporary, bio, banner, holds, guest_channel_id, guest_host_id) WHERE typeof(rowid) = 'integer';
CREATE INDEX characters_user ON characters (user_id);
CREATE UNIQUE INDEX guest_visits_knock ON guest_visits (knock_id);
CREATE INDEX invites_spare ON invites (code, guild_id, channel_id, inviter_id, created_at_ms, max_age_s, max_uses, uses, temporary, role_ids, streamer_id, targeted, guest) WHERE typeof(rowid) = 'integer';
CREATE INDEX channels_spare ON channels (id, guild_id, type, name, position, parent_id, topic, nsfw, rate_limit_per_user, overwrites, bitrate, user_limit, rtc_region, video_quality_mode, default_auto_archive_duration, default_thread_rate_limit_per_user, flags, owner_id, pair, icon, link_previews, nicks, available_tags, default_reaction_id, default_reaction_name, default_sort_order, default_forum_layout, default_tag_setting, archived, locked, invitable, auto_archive_duration, archive_changed_ms, created_at_ms, name_words, applied_tags, voice_encryption, published, publish_apps, archive_invite, renamed_by, renamed_in_public, bridge, bridged_title_ms, creates_rooms, temporary, questions, answer_id, answer_post_id, contact, roster) WHERE typeof(rowid) = 'integer';
CREATE INDEX users_spare ON users (id, username, global_name, avatar, bot, flags, skeleton, imported_in, imported_name, guest, dm_card) WHERE typeof(rowid) = 'integer';
CREATE INDEX dm_key_files_passkey ON dm_key_files (passkey_id);
CREATE INDEX scheduled_messages_spare ON scheduled_messages (id, user_id, channel_id, due_at_ms, content, reply_to, ping, tried_at_ms, error_code, error, files, stickers, pushed, public, restricted, character, ciphertext, roster) WHERE typeof(rowid) = 'integer';
COMMIT;
