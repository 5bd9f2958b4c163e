// The API's objects, events, settings and error codes. `make tables` generates this file.

export type AccountObject = { id: string; name: string };

export type AckObject = { token: null };

export type AckPut = { manual?: boolean | null; mention_count?: number | null; last_viewed?: number | null; flags?: number | null; token?: unknown };

export type ActionMetadata = { custom_message?: string | null; channel_id?: string | number | null; duration_seconds?: number | null };

export type ActionMetadataObject = { custom_message?: string; channel_id?: string; duration_seconds?: number };

export type ActionRequest = { type: 1 | 2 | 3 | 4; metadata?: ActionMetadata | null };

export type ActionRow = { id?: number | null; components: Array<Button | OverflowMenu | StringSelect | UserSelect | RoleSelect | MentionableSelect | ChannelSelect>; type: 1 };

export type ActionsObject = { actions: Array<ModeratorActionObject>; users: Array<UserObject>; before: string | null; keep_seconds: number; manual: Array<AuditEntryObject> };

export type AllowedMentions = { parse?: Array<"users" | "roles" | "everyone"> | null; users?: Array<string | number> | null; roles?: Array<string | number> | null; replied_user?: boolean | null };

export type AnswerCountObject = { id: number; count: number; me_voted: boolean };

export type AnswerPut = { message_id?: string | number | null; post_id?: string | number | null };

export type AnswersObject = { onboarding_responses: Array<string> };

export type AnswersPut = { onboarding_responses: Array<string | number> };

export type AppealCreate = { text: string };

export type AppealDecision = { state: "accepted" | "denied"; answer?: string };

export type AppealObject = { id: string; guild_id: string | null; created_at: string; state: string; answer: string; decided_at: string | null; text: string; user: UserObject; moderator: UserObject | null; guild_name: string; ban_reason: string | null };

export type ApplicationAllowance = { allowed: boolean; most: number };

export type ApplicationCreate = { name: string };

export type ApplicationEmojiCreate = { name: string; image: string };

export type ApplicationEmojiPatch = { name?: string };

export type ApplicationEmojis = { items: Array<EmojiObject> };

export type ApplicationObject = { id: string; name: string; owner: UserObject; bot: UserObject; flags: number; flags_new: string; icon: string | null; cover_image?: string; description: string; tags: Array<string>; type: number | null; bot_public: boolean; bot_require_code_grant: boolean; summary: string; verify_key: string; redirect_uris: Array<string>; rpc_origins: Array<string>; install_params?: InstallParamsObject; integration_types_config: { [key: string]: InstallConfigObject }; custom_install_url?: string; interactions_endpoint_url: string | null; role_connections_verification_url: string | null; event_webhooks_url: string | null; event_webhooks_status: number; approximate_guild_count: number; approximate_user_install_count: number; approximate_user_authorization_count: number; explicit_content_filter: number; team: null; eligible_oauth2_scopes: Array<string>; has_token?: boolean; has_secret?: boolean };

export type ApplicationPatch = { name?: string; bot_public?: boolean; bot_require_code_grant?: boolean; redirect_uris?: Array<string> | null; description?: string | LocalizedDescription | null; icon?: string | null; cover_image?: string | null; tags?: Array<string> | null; flags?: string | number | null; interactions_endpoint_url?: string | null; custom_install_url?: string | null; install_params?: InstallParams | null; integration_types_config?: { [key: string]: InstallConfig | null } | null; team_id?: string | number | null; type?: number | null; max_participants?: number | null; explicit_content_filter?: number | null; role_connections_verification_url?: string | null; event_webhooks_status?: 1 | 2 | null; event_webhooks_url?: string | null; event_webhooks_types?: Array<string> | null };

export type ArchiveConsentForm = { choice: "none" | "new" | "all" };

export type ArchiveConsentObject = { guild_id: string; guild_name: string; choice: "none" | "new" | "all" };

export type AttachmentObject = { id: string; filename: string; size: number; url: string; proxy_url: string; content_type?: string; width?: number; height?: number; placeholder?: string; placeholder_version?: number; description?: string; title?: string; duration_secs?: number; waveform?: string; flags?: number };

export type AttachmentRequest = { id?: string | number; filename?: string | null; description?: string | null; title?: string | null; uploaded_filename?: string | null; is_spoiler?: boolean | null; duration_secs?: number | null; waveform?: string | null };

export type AttendanceObject = { guild_scheduled_event_id: string; guild_scheduled_event_exception_id: string | null; user_id: string; response: number; user?: UserObject; member?: MemberObject; guild_id?: string };

export type AttendancePut = { response?: 0 | 1 };

export type AttendeeCountsObject = { guild_scheduled_event_count: number; guild_scheduled_event_exception_counts: { [key: string]: number } };

export type AuditChangeObject = { key: string; old_value?: unknown; new_value?: unknown };

export type AuditEntryObject = { id: string; action_type: number; user_id: string | null; target_id: string | null; changes?: Array<AuditChangeObject>; options?: { [key: string]: string }; reason?: string; guild_id?: string };

export type AuditLogObject = { audit_log_entries: Array<AuditEntryObject>; users: Array<UserObject>; integrations: Array<unknown>; webhooks: Array<WebhookObject>; threads: Array<ThreadObject>; guild_scheduled_events: Array<ScheduledEventObject>; application_commands: Array<CommandObject>; auto_moderation_rules: Array<RuleObject> };

export type AuthClientInfo = { os: string | null; platform: string | null; location: null };

export type AuthSessionObject = { id_hash: string; approx_last_used_time: string; client_info: AuthClientInfo; logged_in_at: string };

export type AuthSessionsLogout = { session_id_hashes: Array<string>; password?: string | null; erase_dm_key?: boolean };

export type AuthSessionsObject = { user_sessions: Array<AuthSessionObject> };

export type AuthorActionForm = { step: "assign" | "decline" | "release" | "restore" | "link" | "erase"; user_id?: string | number | null };

export type AuthorActionResult = { url: string | null; given: Array<string>; skipped: Array<string> };

export type AuthorObject = { id: string; user: UserObject; roles: Array<string>; banned: boolean; claimed_by: UserObject | null; proof: string | null; restored: boolean; moving: boolean; message_count: number | null; foreign_id: string | null };

export type AuthorizationObject = { id: string; application: PublicApplicationObject; scopes: Array<string>; created_at: string };

export type AuthorizeBody = { authorize: boolean; guild_id?: string | number | null; permissions?: string | number | null; webhook_channel_id?: string | number | null };

export type AuthorizeObject = { application: PublicApplicationObject; bot: UserObject; owner: UserObject; user: UserObject; scopes: Array<string>; permissions: string; redirect_uri: string | null; authorized: boolean; guilds: Array<GuildChoice> };

export type AuthorsObject = { service: string; total: number; claimed: number; authors: Array<AuthorObject>; requests: Array<ClaimRequestObject>; invitation: InvitationObject };

export type AutoRoleObject = { role_id: string | null; author_id: string | null; problem: "author_left" | "author_not_allowed" | "role_unknown" | "role_too_high" | "role_too_powerful" | null };

export type AutoRolePut = { role_id: string | number | null };

export type AutocompleteCallback = { data?: AutocompleteChoices; type: 8 };

export type AutocompleteChoices = { choices?: Array<ChoiceForm> | null };

export type AutocompleteRequest = { application_id: string | number; channel_id: string | number; nonce?: string | number | null; locale?: string | null; archive_consent?: boolean; data: CommandInput; type: 4 };

export type AutomodActionObject = { type: number; metadata: ActionMetadataObject };

export type AutomodDryRunObject = { checked: number; caught: number; catches: Array<ViolationObject> };

export type AvatarDownload = { url: string };

export type BackupCodeObject = { user_id: string; code: string; consumed: boolean };

export type BackupCodes = { backup_codes: Array<BackupCodeObject> };

export type BackupCodesForm = { password: string; regenerate?: boolean };

export type BanObject = { user: UserObject; reason: string | null };

export type BanPut = { delete_message_seconds?: number | null; delete_message_days?: number | null };

export type BearerObject = { application: PublicApplicationObject; scopes: Array<string>; expires: string; user?: UserObject };

export type BotPatch = { username?: string; avatar?: string | null };

export type BotStatusObject = { connected: boolean };

export type BotTokenObject = { token: string };

export type BridgeChannelForm = { enabled: boolean; drop_backlog?: boolean };

export type BridgeChannelObject = { id: string; name: string; type: number; state: string; reason: string | null; missing_permissions: Array<string>; queued: number; undeleted: number; lag_ms: number | null; has_backlog: boolean; one_sided: Array<string> };

export type BridgeFinishForm = { notice?: string; force?: boolean };

export type BridgeObject = { state: string; problem: ReasonObject | null; connected: boolean; invite_url: string | null; active_members: number; arrived_members: number; channels: Array<BridgeChannelObject>; gaps: Array<ReasonObject> };

export type BridgeToggle = { enabled: boolean };

export type BulkAck = { channel_id: string | number; message_id: string | number; read_state_type?: number; read_at?: number | null; manual?: boolean; to_newest?: boolean };

export type BulkAckPut = { read_states: Array<BulkAck> };

export type BulkActionFailure = { user_id: string; code: number; message: string };

export type BulkBan = { user_ids: Array<string | number>; delete_message_seconds?: number | null };

export type BulkBanObject = { banned_users: Array<string>; failed_users: Array<string> };

export type BulkCommandForm = { name: string; name_localizations?: { [key: string]: string | null } | null; description?: string | null; description_localizations?: { [key: string]: string | null } | null; options?: Array<TopOptionForm> | null; default_member_permissions?: string | number | null; default_permission?: boolean | null; dm_permission?: boolean | null; contexts?: Array<0 | 1 | 2> | null; integration_types?: Array<0 | 1> | null; nsfw?: boolean | null; type?: 1 | 2 | 3 | null; id?: string | number | null };

export type BulkDelete = { messages: Array<string | number>; any_age?: boolean };

export type Button = { id?: number | null; style: 1 | 2 | 3 | 4 | 5 | 6; custom_id?: string | null; label?: string | null; emoji?: ComponentEmoji | null; url?: string | null; sku_id?: string | number | null; disabled?: boolean | null; type: 2 };

export type CalendarAddressObject = { path: string };

export type CallPatch = { region?: string | null };

export type CallRecordObject = { participants: Array<string>; ended_timestamp: string | null };

export type CallbackInteractionObject = { id: string; type: number; channel_id: string; guild_id?: string; response_message_id?: string; response_message_loading?: boolean; response_message_ephemeral?: boolean };

export type CallbackObject = { interaction: CallbackInteractionObject; resource?: ResourceObject };

export type Card = { user: string; key: string; recipient: string };

export type ChallengeObject = { ticket: string; challenge: string };

export type ChannelArchiveForm = { published: boolean; apps?: boolean; invite?: boolean };

export type ChannelArchiveObject = { apps: boolean; invite: boolean };

export type ChannelChoice = { id: string; name: string };

export type ChannelCreateForm = { type?: 0 | 2 | 4 | 5 | 13 | 15 | 16 | null; position?: number | null; topic?: string | null; nsfw?: boolean | null; rate_limit_per_user?: number | null; bitrate?: number | null; user_limit?: number | null; parent_id?: string | number | null; permission_overwrites?: Array<OverwriteRequest> | null; rtc_region?: string | null; video_quality_mode?: 1 | 2 | null; default_auto_archive_duration?: 60 | 1440 | 4320 | 10080 | null; default_thread_rate_limit_per_user?: number | null; available_tags?: Array<TagRequest> | null; default_reaction_emoji?: EmojiChoice | null; default_sort_order?: 0 | 1 | null; default_forum_layout?: 0 | 1 | 2 | null; default_tag_setting?: "match_some" | "match_all" | null; flags?: string | number | null; link_previews?: boolean | null; voice_encryption?: "off" | "preferred" | "required" | null; creates_rooms?: boolean | null; questions?: boolean | null; name: string };

export type ChannelObject = { id: string; type: number; guild_id: string; name: string; position: number; parent_id: string | null; permission_overwrites: Array<OverwriteObject>; nsfw: boolean; flags: number; topic?: string | null; last_message_id?: string | null; last_pin_timestamp?: string | null; rate_limit_per_user?: number; default_auto_archive_duration?: number; default_thread_rate_limit_per_user?: number; bitrate?: number; user_limit?: number; rtc_region?: string | null; video_quality_mode?: number; available_tags?: Array<TagObject>; default_reaction_emoji?: EmojiChoiceObject | null; default_sort_order?: number | null; default_tag_setting?: "match_some" | "match_all"; default_forum_layout?: number; member_list_id?: string; link_previews?: boolean; voice_encryption?: "off" | "required"; archive?: ChannelArchiveObject; bridged?: boolean; creates_rooms?: boolean; temporary?: VoiceRoomObject; questions?: boolean };

export type ChannelOverrideObject = { channel_id: string; message_notifications: number; muted: boolean; mute_config: MuteConfig | null; collapsed: boolean; flags: number };

export type ChannelOverridePatch = { message_notifications?: number | null; muted?: boolean | null; mute_config?: MuteConfigPut | null; collapsed?: boolean | null; flags?: number | null };

export type ChannelPatch = { type?: 0 | 2 | 4 | 5 | 13 | 15 | 16 | null; position?: number | null; topic?: string | null; nsfw?: boolean | null; rate_limit_per_user?: number | null; bitrate?: number | null; user_limit?: number | null; parent_id?: string | number | null; permission_overwrites?: Array<OverwriteRequest> | null; rtc_region?: string | null; video_quality_mode?: 1 | 2 | null; default_auto_archive_duration?: 60 | 1440 | 4320 | 10080 | null; default_thread_rate_limit_per_user?: number | null; available_tags?: Array<TagRequest> | null; default_reaction_emoji?: EmojiChoice | null; default_sort_order?: 0 | 1 | null; default_forum_layout?: 0 | 1 | 2 | null; default_tag_setting?: "match_some" | "match_all" | null; flags?: string | number | null; link_previews?: boolean | null; voice_encryption?: "off" | "preferred" | "required" | null; creates_rooms?: boolean | null; questions?: boolean | null; name?: string | null; owner?: string | number; icon?: string | null; archived?: boolean | null; locked?: boolean | null; invitable?: boolean | null; auto_archive_duration?: 60 | 1440 | 4320 | 10080 | null; applied_tags?: Array<string | number> | null; archive_consent?: boolean };

export type ChannelPosition = { id?: string | number | null; position?: number | null; parent_id?: string | number | null; lock_permissions?: boolean | null };

export type ChannelRetentionForm = { message_days: number | null; file_days: number | null; keep_pins?: boolean; exempt?: boolean };

export type ChannelSelect = { id?: number | null; custom_id: string; placeholder?: string | null; min_values?: number | null; max_values?: number | null; disabled?: boolean | null; required?: boolean | null; default_values?: Array<DefaultValue> | null; channel_types?: Array<number> | null; type: 8 };

export type CharacterCreate = { name: string; tags?: Array<CharacterTag>; avatar?: string | null };

export type CharacterFile = { file: string };

export type CharacterImportObject = { created: number; existing: number; skipped: Array<CharacterSkip>; avatars: Array<MissingAvatar> };

export type CharacterObject = { id: string; name: string; avatar: string | null; tags: Array<CharacterTag> };

export type CharacterPatch = { name?: string; tags?: Array<CharacterTag>; avatar?: string | null };

export type CharacterSkip = { name: string; reason: "entry_invalid" | "name_invalid" | "too_many" | "tag_invalid" | "tag_taken" | "tags_not_kept" | "avatar_private" | "avatar_expired" };

export type CharacterTag = { prefix?: string; suffix?: string };

export type Checkbox = { id?: number | null; custom_id: string; default?: boolean | null; type: 23 };

export type CheckboxGroup = { id?: number | null; custom_id: string; options: Array<GroupOption>; min_values?: number | null; max_values?: number | null; required?: boolean | null; type: 22 };

export type Choice = { name: string; value: string | number; name_localizations?: { [key: string]: string }; name_localized?: string };

export type ChoiceForm = { name: string; name_localizations?: { [key: string]: string | null } | null; value: string | number };

export type ClaimForm = { step: "send_code" | "code" | "link" | "start_login" | "login" | "request"; author_id?: string | number | null; username?: string; secret?: string; state?: string; note?: string };

export type ClaimGreetingForm = { link?: string; username?: string };

export type ClaimGreetingObject = { service: string; bot: boolean; author: UserObject | null };

export type ClaimLinkForm = { claim: string };

export type ClaimLinkStatusObject = { valid: boolean; asks_guild_creators?: boolean };

export type ClaimOutcome = { result: string; author: UserObject | null; url: string | null };

export type ClaimRequestObject = { author: AuthorObject; user: UserObject; note: string; proof: string | null; created_at: string };

export type ClientSecretObject = { secret: string };

export type Collapsible = { id?: number | null; items: Array<CollapsibleItem>; type: 24 };

export type CollapsibleItem = { label: string; components: Array<ActionRow | SectionComponent | TextDisplay | MediaGallery | FileDisplay | Separator>; description?: string | null; expanded?: boolean | null };

export type ColorPicker = { id?: number | null; custom_id: string; required?: boolean | null; default?: number | null; type: 28 };

export type CommandCreate = { name: string; name_localizations?: { [key: string]: string | null } | null; description?: string | null; description_localizations?: { [key: string]: string | null } | null; options?: Array<TopOptionForm> | null; default_member_permissions?: string | number | null; default_permission?: boolean | null; dm_permission?: boolean | null; contexts?: Array<0 | 1 | 2> | null; integration_types?: Array<0 | 1> | null; nsfw?: boolean | null; type?: 1 | 2 | 3 | null };

export type CommandData = { id: string | number; version: string | number; name?: string | null; type?: 1 | 2 | 3 | null; options?: Array<OptionInput> | null; target_id?: string | number | null; attachments?: Array<AttachmentRequest> | null };

export type CommandIndexObject = { version: string; applications: Array<IndexedApplication>; application_commands: Array<CommandObject>; permissions: Array<CommandPermissionsObject> };

export type CommandInput = { id: string | number; version: string | number; name?: string | null; type?: 1 | 2 | 3 | null; options?: Array<OptionInput> | null; target_id?: string | number | null };

export type CommandObject = { id: string; application_id: string; version: string; type: number; name: string; description: string; default_member_permissions: string | null; nsfw: boolean; options?: Array<Option>; guild_id?: string; dm_permission?: boolean; contexts?: Array<number> | null; integration_types?: Array<number>; name_localizations?: { [key: string]: string } | null; description_localizations?: { [key: string]: string } | null; name_localized?: string; description_localized?: string };

export type CommandOptionForm = { type: 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11; name: string; name_localizations?: { [key: string]: string | null } | null; description: string; description_localizations?: { [key: string]: string | null } | null; required?: boolean | null; autocomplete?: boolean | null; choices?: Array<ChoiceForm> | null; channel_types?: Array<0 | 1 | 2 | 3 | 4 | 5 | 10 | 11 | 12 | 13 | 14 | 15 | 16> | null; min_value?: number | null; max_value?: number | null; min_length?: number | null; max_length?: number | null; file_types?: unknown };

export type CommandOverwriteForm = { id: string | number; type: 1 | 2 | 3; permission: boolean };

export type CommandOverwriteObject = { id: string; type: number; permission: boolean };

export type CommandPatch = { name?: string | null; name_localizations?: { [key: string]: string | null } | null; description?: string | null; description_localizations?: { [key: string]: string | null } | null; options?: Array<TopOptionForm> | null; default_member_permissions?: string | number | null; default_permission?: boolean | null; dm_permission?: boolean | null; contexts?: Array<0 | 1 | 2> | null; integration_types?: Array<0 | 1> | null; nsfw?: boolean | null };

export type CommandPermissionsObject = { id: string; application_id: string; guild_id: string; permissions: Array<CommandOverwriteObject> };

export type CommandRequest = { application_id: string | number; channel_id: string | number; nonce?: string | number | null; locale?: string | null; archive_consent?: boolean; data: CommandData; type: 2 };

export type ComponentData = { component_type: number; custom_id: string; values?: Array<string | number> | null };

export type ComponentEmoji = { id?: string | number | null; name?: string | null; animated?: boolean | null };

export type ComponentRequest = { application_id: string | number; channel_id: string | number; nonce?: string | number | null; locale?: string | null; archive_consent?: boolean; message_id: string | number; data: ComponentData; type: 3 };

export type ConsoleCall = { arguments?: { [key: string]: unknown } };

export type ConsoleProofForm = { password?: string | null; code?: string | null };

export type ConsoleResponse = { value: unknown };

export type ContactRequest = { name: string; content: string };

export type ContactSettingsObject = { channel_id: string; role_id: string; problem: "channel_unusable" | "role_unknown" | "not_private" | "role_not_allowed" | "role_empty" | "members_not_allowed" | null };

export type ContactSettingsPut = { channel_id: string | number; role_id: string | number };

export type Container = { id?: number | null; components: Array<ActionRow | SectionComponent | TextDisplay | MediaGallery | FileDisplay | Separator | Collapsible>; accent_color?: number | null; spoiler?: boolean | null; type: 17 };

export type ContentLimits = { message_length: number; emojis: number; stickers: number; sounds: number };

export type ConvertedImage = { image: string };

export type CountDetailsObject = { normal: number; burst: number };

export type Crop = { x: number; y: number; width: number; height: number };

export type CustomStatus = { text?: string | null; emoji_id?: string | number | null; emoji_name?: string | null; expires_at?: string | null };

export type DecisionObject = { message_id: string; channel_id: string; guild_id: string | null; at: string; result: "sent" | "waiting" | "digest" | "never" | "failed"; way: string | null; rule: string; until?: string; detail?: string; detail_name?: string };

export type DefaultValue = { id: string | number; type: "user" | "role" | "channel" };

export type DeferredData = { flags?: string | number | null };

export type DeferredMessageCallback = { data?: DeferredData | null; type: 5 };

export type DeferredUpdateCallback = { type: 6 };

export type DeletedObject = { deleted: number };

export type DeviceDelete = { provider: "web_push" | "unified_push" | "gcm"; token: string };

export type DeviceKeys = { p256dh: string; auth: string };

export type DeviceObject = { id: string; provider: string; name: string; created_at: string; last_sent_at: string | null; fault: string | null; fault_name: string | null };

export type DevicePost = { provider: "web_push" | "unified_push" | "gcm"; token: string; keys?: DeviceKeys | null; name?: string | null };

export type DeviceTestObject = { id: string; result: string; reason: string; reason_name: string | null };

export type DevicesObject = { vapid_key: string; devices: Array<DeviceObject> };

export type DiceTermObject = { notation: string; negative: boolean; dice: Array<DieObject>; value: number };

export type DieObject = { value: number; dropped: boolean };

export type DirectGifsObject = { name: "KLIPY" | "GIPHY"; api_origin: string; media_origins: Array<string>; page_pattern: string; key: string; rating: "g" | "pg" | "pg-13" | "r" };

export type DmCardCreate = { key: string; recipient: string; previous: string | null; keyring: string; contacts: string; password: string };

export type DmCardObject = { card: Card | null };

export type DmChannelObject = { id: string; type: number; last_message_id: string | null; recipients: Array<UserObject>; flags: number; last_pin_timestamp?: string | null; name?: string | null; icon?: string | null; owner_id?: string; nicks?: Array<{ [key: string]: string }>; roster?: string };

export type DmCreateForm = { recipient_id?: string | number | null; recipients?: Array<string | number> | null; access_tokens?: Array<string> | null; nicks?: { [key: string]: string | null } | null };

export type DmKeyFileObject = { card: string; name: string; version: number; data: string };

export type DmKeyFileWrite = { data: string; proof: string };

export type DmKeysObject = { cards: Array<Card>; files: Array<DmKeyFileObject> };

export type Embed = { title?: string | null; description?: string | null; url?: string | null; color?: number | null; timestamp?: string | null; author?: EmbedAuthor | null; footer?: EmbedFooter | null; image?: EmbedMedia | null; thumbnail?: EmbedMedia | null; video?: EmbedMedia | null; fields?: Array<EmbedField> | null };

export type EmbedAuthor = { name?: string | null; url?: string | null; icon_url?: string | null };

export type EmbedAuthorObject = { name: string; url?: string; icon_url?: string; proxy_icon_url?: string };

export type EmbedField = { name: string; value: string; inline?: boolean | null };

export type EmbedFieldObject = { name: string; value: string; inline: boolean };

export type EmbedFooter = { text?: string | null; icon_url?: string | null };

export type EmbedFooterObject = { text: string; icon_url?: string; proxy_icon_url?: string };

export type EmbedMedia = { url?: string | null };

export type EmbedMediaObject = { url: string; proxy_url?: string; width?: number; height?: number; content_type?: string; placeholder?: string; placeholder_version?: number; description?: string; flags?: number };

export type EmbedObject = { type: string; title?: string; description?: string; url?: string; color?: number; timestamp?: string; author?: EmbedAuthorObject; footer?: EmbedFooterObject; image?: EmbedMediaObject; thumbnail?: EmbedMediaObject; video?: EmbedMediaObject; fields?: Array<EmbedFieldObject>; provider?: EmbedProviderObject };

export type EmbedProviderObject = { name: string };

export type EmojiChoice = { emoji_id?: string | number | null; emoji_name?: string | null };

export type EmojiChoiceObject = { emoji_id: string | null; emoji_name: string | null };

export type EmojiCreate = { name: string; image: string; roles?: Array<string | number | null> | null };

export type EmojiForm = { id?: string | number | null; name?: string | null };

export type EmojiObject = { id: string; name: string; roles: Array<string>; require_colons: boolean; managed: boolean; animated: boolean; available: boolean; user?: UserObject };

export type EmojiPatch = { name?: string; roles?: Array<string | number | null> | null };

export type EntityMetadata = { location?: string | null };

export type Error = { message: string; code: 0 | 10002 | 10003 | 10004 | 10005 | 10006 | 10007 | 10008 | 10009 | 10011 | 10013 | 10014 | 10015 | 10026 | 10029 | 10031 | 10057 | 10060 | 10061 | 10062 | 10063 | 10065 | 10066 | 10067 | 10070 | 10097 | 10129 | 20001 | 20002 | 20013 | 20016 | 20024 | 30001 | 30002 | 30003 | 30004 | 30005 | 30007 | 30008 | 30010 | 30013 | 30016 | 30018 | 30019 | 30031 | 30032 | 30033 | 30034 | 30038 | 30039 | 30045 | 30047 | 30058 | 30060 | 40005 | 40006 | 40007 | 40011 | 40032 | 40033 | 40060 | 40061 | 40067 | 40069 | 50001 | 50002 | 50003 | 50004 | 50005 | 50006 | 50007 | 50008 | 50009 | 50013 | 50014 | 50020 | 50021 | 50024 | 50025 | 50026 | 50027 | 50028 | 50033 | 50034 | 50035 | 50041 | 50045 | 50055 | 50068 | 50074 | 50081 | 50083 | 50109 | 50142 | 50159 | 50160 | 50161 | 50162 | 50167 | 50168 | 50173 | 60001 | 60002 | 60003 | 60008 | 60011 | 80000 | 80002 | 80003 | 80004 | 80006 | 80007 | 90001 | 110000 | 130000 | 150006 | 160002 | 160004 | 160005 | 160006 | 160011 | 160014 | 180000 | 200000 | 200001 | 220001 | 220002 | 220003 | 350000 | 500000 | 520001 | 520003 | 520006 | 990001 | 990002 | 990003 | 990004 | 990005 | 990020 | 990021 | 990022 | 990050 | 990051 | 990052 | 990053 | 990101 | 990102 | 990201 | 990202 | 990203 | 990204 | 990205 | 990206 | 990207 | 990208 | 990401 | 990402 | 990403 | 990404 | 990601 | 990651 | 990652 | 990731 | 990732 | 990751 | 990752 | 990753 | 990760 | 990801 | 990802 | 990803 | 990804 | 990805 | 990901 | 991001 | 991011 | 991012 | 991013; errors?: FormErrors };

export type EventCreate = { description?: string | null; image?: string | null; scheduled_end_time?: string | null; privacy_level?: 2; channel_id?: string | number | null; entity_metadata?: EntityMetadata | null; recurrence_rule?: RecurrenceForm | null; name: string; scheduled_start_time: string; entity_type: 1 | 2 | 3 };

export type EventPatch = { description?: string | null; image?: string | null; scheduled_end_time?: string | null; privacy_level?: 2; channel_id?: string | number | null; entity_metadata?: EntityMetadata | null; recurrence_rule?: RecurrenceForm | null; name?: string; scheduled_start_time?: string; entity_type?: 1 | 2 | 3 | null; status?: 1 | 2 | 3 | 4 | null };

export type ExceptionCreate = { scheduled_start_time?: string | null; scheduled_end_time?: string | null; is_canceled?: boolean | null; original_scheduled_start_time: string };

export type ExceptionObject = { event_id: string; event_exception_id: string; scheduled_start_time: string | null; scheduled_end_time: string | null; is_canceled: boolean; guild_id?: string };

export type ExceptionPatch = { scheduled_start_time?: string | null; scheduled_end_time?: string | null; is_canceled?: boolean | null };

export type FeedAddress = { url: string; is_public?: boolean | null };

export type FeedCreate = { url: string; is_public?: boolean | null; name?: string | null; role_id?: string | number | null; tag_id?: string | number | null };

export type FeedEntryObject = { title: string; summary: string; published_at: string | null; url: string | null };

export type FeedObject = { id: string; channel_id: string; name: string; avatar: string | null; role_id: string | null; tag_id: string | null; host: string; url: string | null; checked_at: string | null; problem: string | null; paused: boolean; mention_denied: boolean; waiting_until: string | null };

export type FeedPatch = { name?: string; channel_id?: string | number; role_id?: string | number | null; tag_id?: string | number | null; url?: string; is_public?: boolean | null };

export type FeedPreviewObject = { problem: "disabled" | "invalid_url" | "blocked" | "unreachable" | "certificate" | "forbidden" | "not_found" | "gone" | "busy" | "server_error" | "no_feed" | "too_large" | "too_complex" | "url_lost" | "tag_required" | "rejected" | "malformed" | "duplicate" | "no_entries" | "too_slow" | "delayed" | "playlist_full" | "playlist_personal" | "youtube_unavailable" | "github_webhook" | "https_required" | null; name: string | null; entry: FeedEntryObject | null; channel_ids: Array<string>; may_be_secret: boolean; is_site_feed: boolean; retry_after: number | null; suggested_url: string | null };

export type FieldAnswerForm = { response?: boolean | number | string | null };

export type FieldForm = { field_type: "TERMS" | "TEXT_INPUT" | "PARAGRAPH" | "MULTIPLE_CHOICE"; label: string; description?: string | null; required?: boolean | null; placeholder?: string | null; values?: Array<string> | null; choices?: Array<string> | null };

export type FieldObject = { field_type: string; label: string; description: string; required: boolean; placeholder?: string; values?: Array<string>; choices?: Array<string>; response?: boolean | number | string };

export type FileDisplay = { id?: number | null; file: UnfurledMedia; spoiler?: boolean | null; type: 13 };

export type FileLimitsObject = { max_bytes: number; allowed: Array<string>; denied: Array<string> };

export type FileUpload = { id?: number | null; custom_id: string; min_values?: number | null; max_values?: number | null; required?: boolean | null; file_types?: unknown; type: 19 };

export type FiledReportObject = { id: string; guild_id: string | null; created_at: string; state: string; answer: string; decided_at: string | null; guild_name: string; names: Array<string>; message_id: string | null; category: string; comment: string; seen: boolean; has_reader: boolean };

export type FollowChannelForm = { webhook_channel_id: string | number };

export type FollowerObject = { channel_id: string; webhook_id: string };

export type ForgotPasswordForm = { login: string };

export type FormErrors = { _errors?: Array<{ code: string; message: string }> };

export type FormerGuildObject = { id: string; name: string; reason: "deleted" | "transferred"; created_at: string; expires_at: string };

export type FormerGuildsObject = { guilds: Array<FormerGuildObject> };

export type FormerNameObject = { name: string; until: string };

export type ForwardedObject = { type: number; content: string; timestamp: string; edited_timestamp: string | null; mentions: Array<UserObject>; mention_roles: Array<string>; embeds: Array<EmbedObject>; flags: number; attachments: Array<AttachmentObject>; components: unknown; sticker_items?: Array<StickerItemObject> };

export type FoundMemberObject = { guild_id: string; member: MemberObject };

export type FoundMembersObject = { members: Array<FoundMemberObject>; unavailable_ids: Array<string> };

export type FoundMessageObject = { id: string; type: number; channel_id: string; author: UserObject; content: string; timestamp: string; edited_timestamp: string | null; tts: boolean; mention_everyone: boolean; mentions: Array<UserObject>; mention_roles: Array<string>; embeds: Array<EmbedObject>; flags: number; attachments: Array<AttachmentObject>; components: unknown; pinned: boolean; reactions?: Array<ReactionObject>; sticker_items?: Array<StickerItemObject>; nonce?: string | number; message_reference?: MessageReferenceObject; referenced_message?: MessageObject | null; guild_id?: string; member?: PartialMemberObject; channel_type?: number; thread?: ThreadObject; call?: CallRecordObject; webhook_id?: string; application_id?: string; interaction_metadata?: MetadataObject; interaction?: MessageInteractionObject; poll?: PollObject; message_snapshots?: Array<SnapshotObject>; bridge?: string; keeps_unread?: boolean; reaction_roles?: Array<ReactionRoleObject>; moved?: MoveNoticeObject; page?: PageObject; character?: PostedCharacterObject; roll?: RollObject; ciphertext?: string; encryption?: "requested" | "started"; hit: boolean };

export type FoundPostsObject = { threads: Array<ThreadObject>; members: Array<ThreadMemberObject>; has_more: boolean; total_results: number; first_messages?: Array<MessageObject>; users?: Array<UserObject>; matching_messages?: Array<FoundMessageObject>; doing_deep_historical_index?: boolean };

export type FoundUserObject = { user: UserObject; nick: string | null };

export type FriendRequest = { username: string; discriminator?: unknown };

export type FriendSources = { all?: boolean; mutual_friends?: boolean; mutual_guilds?: boolean };

export type GalleryItem = { media: UnfurledMedia; description?: string | null; spoiler?: boolean | null };

export type GatewayBotObject = { url: string; shards: number; session_start_limit: SessionStartLimit };

export type GatewayObject = { url: string };

export type GifLibraryObject = { favorites: Array<GifObject>; recent: Array<GifObject>; provider: string | null };

export type GifObject = { key: string; src: string; url: string | null; title: string; width: number; height: number; video: boolean; size: number | null; age_restricted: boolean };

export type GifPageObject = { gifs: Array<GifObject>; has_more: boolean };

export type GifSave = { src: string; width: number; height: number; title?: string; video?: boolean; url?: string | null };

export type GifSource = { src: string };

export type GifUploadObject = { filename: string; upload_filename: string };

export type GithubCheckRun = { name?: string | null; conclusion?: string | null; html_url?: string | null; check_suite?: GithubCheckSuite };

export type GithubCheckSuite = { conclusion?: string | null; head_branch?: string | null; head_sha?: string | null; app?: GithubUser | null };

export type GithubComment = { body?: string | null; html_url?: string | null; commit_id?: string | null; state?: string | null };

export type GithubCommit = { id?: string; message?: string; url?: string | null; author?: GithubUser | null };

export type GithubDelivery = { action?: string | null; sender?: GithubUser | null; repository?: GithubRepository | null; forkee?: GithubRepository | null; member?: GithubUser | null; ref?: string | null; ref_type?: string | null; compare?: string | null; forced?: boolean | null; commits?: Array<GithubCommit> | null; head_commit?: GithubCommit | null; issue?: GithubTopic | null; pull_request?: GithubTopic | null; discussion?: GithubTopic | null; comment?: GithubComment | string | null; answer?: GithubComment | null; review?: GithubComment | null; release?: GithubRelease | null; check_run?: GithubCheckRun | null; check_suite?: GithubCheckSuite | null };

export type GithubRelease = { tag_name?: string | null; name?: string | null; body?: string | null; html_url?: string | null };

export type GithubRepository = { full_name?: string | null; html_url?: string | null };

export type GithubTopic = { number?: number; title?: string | null; body?: string | null; html_url?: string | null; merged?: boolean | null; pull_request?: GithubRepository | null };

export type GithubUser = { login?: string | null; username?: string | null; name?: string | null; html_url?: string | null; avatar_url?: string | null };

export type GlobalSearchObject = { messages: Array<Array<FoundMessageObject>>; total_results: number; next_cursor: string | null; titles: Array<ThreadObject>; has_more_titles: boolean; threads: Array<ThreadObject>; channels: Array<DmChannelObject>; unavailable_ids: Array<string>; indexing_ids: Array<string>; documents_indexed: number; doing_deep_historical_index: boolean };

export type GreetingForm = { message: string };

export type GreetingObject = { author_ids: Array<string>; message: string };

export type GreetingPut = { text: string; channel_id?: string | number | null };

export type GroupOption = { label: string | number; value: string | number; description?: string | null; default?: boolean | null };

export type GuideEntryForm = { channel_id: string | number; title: string; description?: string | null; emoji?: EmojiForm | null; action_type?: 0 | 1 | null };

export type GuideEntryObject = { channel_id: string; title: string; description: string; emoji?: SettingsEmojiObject; action_type?: number };

export type GuideObject = { guild_id: string; enabled: boolean; welcome_message: GreetingObject; new_member_actions: Array<GuideEntryObject>; resource_channels: Array<GuideEntryObject> };

export type GuidePut = { enabled?: boolean | null; welcome_message?: GreetingForm | null; new_member_actions?: Array<GuideEntryForm> | null; resource_channels?: Array<GuideEntryForm> | null };

export type GuildBotObject = { integration: IntegrationObject; role_id: string | null; permissions: string; withheld: string; stranded: boolean; paused: boolean; cap_deferred: boolean };

export type GuildBotsObject = { bots: Array<GuildBotObject> };

export type GuildChoice = { id: string; name: string; icon: string | null; permissions: string; everyone_permissions: string; has_bot: boolean; channels: Array<ChannelChoice> };

export type GuildCreate = { name: string; description?: string | null; region?: string | null; verification_level?: 0 | 1 | 2 | 3 | 4 | null; default_message_notifications?: 0 | 1 | null; explicit_content_filter?: 0 | 1 | 2 | null; preferred_locale?: "ar" | "bg" | "cs" | "da" | "de" | "el" | "en-GB" | "en-US" | "es-419" | "es-ES" | "fi" | "fr" | "he" | "hi" | "hr" | "hu" | "id" | "it" | "ja" | "ko" | "lt" | "nl" | "no" | "pl" | "pt-BR" | "ro" | "ru" | "sv-SE" | "th" | "tr" | "uk" | "vi" | "zh-CN" | "zh-TW" | null; roles?: Array<InitialRoleForm> | null; channels?: Array<InitialChannelForm> | null; afk_channel_id?: string | number | null; afk_timeout?: 60 | 300 | 900 | 1800 | 3600 | null; system_channel_id?: string | number | null; system_channel_flags?: string | number | null; icon?: string | null };

export type GuildExportCreate = { password?: string | null };

export type GuildExportObject = { id: string; status: "running" | "failed" | "completed"; created_at: string; expires_at: string; messages: number; files: number; progress: number; size_bytes: number | null; download_url: string | null; wait_s: number };

export type GuildFolder = { guild_ids: Array<string | number>; id?: number | null; name?: string | null; color?: number | null };

export type GuildGreetingObject = { text: string; channel_id: string | null; sender_id: string | null; paused: "no_destination" | "sender_gone" | "sender_restricts_dms" | null };

export type GuildObject = { id: string; name: string; owner_id: string; icon: string | null; description: string | null; afk_channel_id: string | null; afk_timeout: number; system_channel_id: string | null; system_channel_flags: number; rules_channel_id: string | null; verification_level: number; default_message_notifications: number; explicit_content_filter: number; preferred_locale: string; mfa_level: number; nsfw_level: number; nsfw: boolean; roles: Array<RoleObject>; emojis: Array<EmojiObject>; stickers: Array<StickerObject>; features: Array<string>; public_updates_channel_id: string | null; safety_alerts_channel_id: string | null; premium_progress_bar_enabled: boolean; splash: string | null; discovery_splash: string | null; banner: string | null; home_header: string | null; application_id: null; region: string; widget_enabled: boolean; widget_channel_id: string | null; max_presences: null; max_members: number; max_video_channel_users: number; max_stage_video_channel_users: number; vanity_url_code: string | null; premium_tier: number; premium_subscription_count: number; incidents_data: IncidentsObject | null; approximate_member_count?: number; approximate_presence_count?: number; contact_channel_id?: string; contact_role_id?: string; issue_url?: string };

export type GuildPatch = { name?: string; description?: string | null; region?: string | null; verification_level?: 0 | 1 | 2 | 3 | 4 | null; default_message_notifications?: 0 | 1 | null; explicit_content_filter?: 0 | 1 | 2 | null; preferred_locale?: "ar" | "bg" | "cs" | "da" | "de" | "el" | "en-GB" | "en-US" | "es-419" | "es-ES" | "fi" | "fr" | "he" | "hi" | "hr" | "hu" | "id" | "it" | "ja" | "ko" | "lt" | "nl" | "no" | "pl" | "pt-BR" | "ro" | "ru" | "sv-SE" | "th" | "tr" | "uk" | "vi" | "zh-CN" | "zh-TW" | null; afk_timeout?: 60 | 300 | 900 | 1800 | 3600 | null; afk_channel_id?: string | number | null; system_channel_id?: string | number | null; system_channel_flags?: string | number | null; rules_channel_id?: string | number | null; public_updates_channel_id?: string | number | null; safety_alerts_channel_id?: string | number | null; premium_progress_bar_enabled?: boolean | null; issue_url?: string | null; features?: Array<string | null> | null; owner_id?: string | number; icon?: string | null; splash?: string | null; banner?: string | null; discovery_splash?: string | null; home_header?: string | null; password?: string | null };

export type GuildPreviewObject = { id: string; name: string; icon: string | null; description: string | null; splash: string | null; discovery_splash: string | null; features: Array<string>; approximate_member_count: number; approximate_presence_count: number; emojis: Array<EmojiObject>; stickers: Array<StickerObject>; home_header: string | null };

export type GuildRetentionForm = { message_days: number | null; file_days: number | null; keep_pins?: boolean; audit_log_days?: number | null };

export type HarvestMetadata = { user_is_staff: boolean; sla_email_sent: boolean; bypass_cooldown: boolean; is_provisional: boolean };

export type HarvestObject = { harvest_id: string; user_id: string; status: number; created_at: string; updated_at: string; completed_at: string | null; expires_at: string; download_url: string | null; polled_at: null; backends: { [key: string]: string }; shadow_run: boolean; harvest_metadata: HarvestMetadata };

export type HiddenUnreadObject = { id: string; guild_id: string | null; parent_id: string | null; last_message_id: string; last_read_id: string };

export type IceServer = { urls: Array<string>; username: string; credential: string };

export type IdentityObject = { id: string; provider: string | null; issuer: string; subject: string; created_at: string; managed: boolean; confirm_by: string | null };

export type ImageConversion = { image: string; size: number; format?: "webp" | "gif"; max_bytes?: number; crop?: Crop | null };

export type ImportChunk = { data?: string };

export type ImportUploadObject = { upload: string; name: string; size: number; received: number; piece_bytes: number };

export type IncidentActions = { invites_disabled_until?: string | null; dms_disabled_until?: string | null };

export type IncidentsObject = { invites_disabled_until: string | null; dms_disabled_until: string | null; raid_detected_at?: string };

export type IndexedApplication = { id: string; name: string; bot: UserObject };

export type InitialChannelForm = { type?: 0 | 2 | 4 | 5 | 13 | 15 | 16 | null; position?: number | null; topic?: string | null; nsfw?: boolean | null; rate_limit_per_user?: number | null; bitrate?: number | null; user_limit?: number | null; parent_id?: string | number | null; permission_overwrites?: Array<OverwriteRequest> | null; rtc_region?: string | null; video_quality_mode?: 1 | 2 | null; default_auto_archive_duration?: 60 | 1440 | 4320 | 10080 | null; default_thread_rate_limit_per_user?: number | null; available_tags?: Array<TagRequest> | null; default_reaction_emoji?: EmojiChoice | null; default_sort_order?: 0 | 1 | null; default_forum_layout?: 0 | 1 | 2 | null; default_tag_setting?: "match_some" | "match_all" | null; flags?: string | number | null; link_previews?: boolean | null; voice_encryption?: "off" | "preferred" | "required" | null; creates_rooms?: boolean | null; questions?: boolean | null; name: string; id?: string | number | null };

export type InitialRoleForm = { name?: string | null; permissions?: string | number | null; color?: number | null; colors?: RoleColors | null; hoist?: boolean | null; mentionable?: boolean | null; unicode_emoji?: string | null; icon?: string | null; id?: string | number | null };

export type InputRow = { id?: number | null; components: Array<TextInput>; type: 1 };

export type InstallConfig = { oauth2_install_params?: InstallParams | null };

export type InstallConfigObject = { oauth2_install_params?: InstallParamsObject };

export type InstallParams = { scopes?: Array<"applications.commands" | "bot"> | null; permissions?: string | number | null };

export type InstallParamsObject = { scopes: Array<string>; permissions: string };

export type IntegrationApplicationObject = { id: string; name: string; icon: string | null; description: string; type: null; summary: string; bot?: UserObject };

export type IntegrationObject = { id: string; name: string; account: AccountObject; application: IntegrationApplicationObject; scopes: Array<string>; type: string; enabled: boolean; user?: UserObject; guild_id?: string };

export type InvitationActionForm = { step: "create" | "post" | "set_bot" | "forget_bot"; channel_id?: string | number | null; content?: string; token?: string };

export type InvitationObject = { url: string | null; bot_until: string | null };

export type InviteChannelObject = { id: string; type: number; name: string };

export type InviteCreateForm = { max_age?: number | null; max_uses?: number | null; temporary?: boolean | null; unique?: boolean | null; target_type?: 1 | 2 | null; target_user_id?: string | number | null; target_application_id?: string | number | null; role_ids?: Array<string | number> | string | null; target_users_file?: string | null; target_user_ids?: Array<string | number> | null; flags?: string | number | null };

export type InviteGuildObject = { id: string; name: string; icon: string | null; description: string | null; features: Array<string>; verification_level: number; nsfw_level: number; nsfw: boolean; splash: string | null; banner: string | null; vanity_url_code: string | null; premium_subscription_count: number };

export type InviteObject = { code: string; guild: InviteGuildObject; guild_id: string; channel: InviteChannelObject | null; expires_at: string | null; type: number; flags: number; inviter?: UserObject; approximate_member_count?: number; approximate_presence_count?: number; uses?: number; max_uses?: number; max_age?: number; temporary?: boolean; created_at?: string; guild_scheduled_event?: ScheduledEventObject; paused?: boolean; new_member?: boolean; show_verification_form?: boolean; is_member?: boolean; roles?: Array<InviteRoleObject>; target_type?: number; target_user?: UserObject };

export type InviteRoleObject = { id: string; name: string; position: number; color: number; colors: RoleColorsObject; icon: string | null; unicode_emoji: string | null };

export type JoinDecisionForm = { action: "APPROVED" | "REJECTED"; rejection_reason?: string | null };

export type JoinRequestForm = { version?: string | null; form_fields: Array<FieldAnswerForm> };

export type JoinRequestObject = { id: string; guild_id: string; user_id: string; user: UserObject; created_at: string; application_status: string; form_responses: Array<FieldObject>; reviewed_at: string | null; rejection_reason: string | null; actioned_by_user: UserObject | null; guild?: InviteGuildObject };

export type JoinRequestsObject = { total: number; guild_join_requests: Array<JoinRequestObject> };

export type JoinSourceObject = { code: string | null; inviter_id: string | null };

export type JoinedObject = { guild_id: string; is_member: boolean };

export type KeyObject = { kid: string; n: string; e: string; kty: string; use: string; alg: string };

export type KeysObject = { keys: Array<KeyObject> };

export type KnockForm = { key: string; name: string };

export type KnockKey = { key: string };

export type KnockStatusObject = { state: "waiting" | "admitted" | "denied" | "ended"; has_host: boolean; token?: string; guild_id?: string; channel_id?: string };

export type LabelComponent = { id?: number | null; label: string; component: TextInput | StringSelect | UserSelect | RoleSelect | MentionableSelect | ChannelSelect | FileUpload | RadioGroup | CheckboxGroup | Checkbox | ColorPicker; description?: string | null; type: 18 };

export type LastReplyObject = { id: string; author_id: string };

export type ListedFollowerObject = { webhook_id: string; guild: SourceGuildObject; user: UserObject; paused: boolean };

export type ListedGuildObject = { id: string; name: string; icon: string | null; description: string | null; banner: string | null; discovery_splash: string | null; preferred_locale: string; approximate_member_count: number; approximate_presence_count: number };

export type ListedGuildsObject = { guilds: Array<ListedGuildObject>; total: number; offset: number; limit: number };

export type LiveStageObject = { instance: StageInstanceObject; guild: ListedGuildObject; channel: InviteChannelObject; participant_count: number };

export type LocalizedDescription = { default: string; localizations?: { [key: string]: string } | null };

export type LocationObject = { location: string };

export type LoginCodeAccountObject = { username: string };

export type LoginCodeApproval = { number: string; transfer?: string | null };

export type LoginCodeClaim = { code: string; secret: string };

export type LoginCodeCreate = { password: string; origin?: string | null };

export type LoginCodeFinish = { ticket: string };

export type LoginCodeObject = { code: string; url: string; expires_in: number };

export type LoginCodeStatusObject = { state: "none" | "waiting" | "claimed" | "approved"; os: string | null; platform: string | null; same_network: boolean | null };

export type LoginCodeTicketObject = { ticket: string; number: string };

export type LoginCodeTokenObject = { token?: string; transfer?: string };

export type LoginForm = { login: string; password: string; undelete?: boolean };

export type LoginMethodsObject = { password: boolean; passkeys: Array<PasskeyObject>; identities: Array<IdentityObject>; operator_resets?: Array<OperatorResetObject>; recovery_key: boolean; recovery_key_created_at?: string };

export type LoginObject = { user_id: string; token?: string; user_settings?: LoginSettings; mfa?: boolean; totp?: boolean; backup?: boolean; sms?: boolean; webauthn?: null; ticket?: string };

export type LoginSettings = { locale: string; theme: string };

export type MediaGallery = { id?: number | null; items: Array<GalleryItem>; type: 12 };

export type MemberObject = { roles: Array<string>; joined_at: string; nick: string | null; avatar: string | null; communication_disabled_until: string | null; flags: number; deaf: boolean; mute: boolean; banner: string | null; premium_since: null; pending: boolean; holds?: number; user: UserObject; guild_id?: string };

export type MemberPatch = { nick?: string | null; roles?: Array<string | number> | null; mute?: boolean | null; deaf?: boolean | null; channel_id?: string | number | null; communication_disabled_until?: string | null; flags?: string | number | null };

export type MemberPut = { access_token: string; nick?: string | null; roles?: Array<string | number> | null; mute?: boolean | null; deaf?: boolean | null; flags?: string | number | null };

export type MemberRecordObject = { user: UserObject; member: MemberObject | null; last_active: string | null; signals: Array<"flagged" | "reported" | "timed_out" | "queued" | "automod">; banned: boolean | null; former_names: Array<FormerNameObject>; invite: JoinSourceObject | null; notes: Array<ModeratorNoteObject> | null; actions: Array<AuditEntryObject> | null; users: Array<UserObject> };

export type MemberVerificationObject = { enabled: boolean; version: string | null; description: string | null; form_fields: Array<FieldObject> };

export type MembersAction = { action: "timeout" | "kick" | "ban" | "give_role" | "take_role" | "flag" | "unflag"; user_ids: Array<string | number>; role_id?: string | number | null; duration_seconds?: number | null; delete_message_seconds?: number };

export type MembersActionObject = { done: Array<string>; failed: Array<BulkActionFailure> };

export type MentionCountObject = { mention_count: number };

export type MentionableSelect = { id?: number | null; custom_id: string; placeholder?: string | null; min_values?: number | null; max_values?: number | null; disabled?: boolean | null; required?: boolean | null; default_values?: Array<DefaultValue> | null; type: 7 };

export type MenuActionItem = { id?: number | null; label: string; style?: 1 | 2 | 3 | null; description?: string | null; emoji?: ComponentEmoji | null; custom_id?: string | null; url?: string | null; disabled?: boolean | null; type: 26 };

export type MenuOptionForm = { role_id: string | number; emoji?: ComponentEmoji | null; label?: string | null };

export type MenuOptionObject = { role_id: string; emoji: ReactionEmojiObject | null; label: string; problem: "author_left" | "author_not_allowed" | "role_unknown" | "role_too_high" | "role_too_powerful" | null };

export type MessageCallback = { data?: WebhookExecute | null; type: 4 };

export type MessageCount = { count: number; capped: boolean };

export type MessageCreateForm = { content?: string | null; embeds?: Array<Embed> | null; allowed_mentions?: AllowedMentions | null; flags?: string | number | null; attachments?: Array<AttachmentRequest> | null; components?: Array<ActionRow | SectionComponent | TextDisplay | MediaGallery | FileDisplay | Separator | Collapsible | Container> | null; sticker_ids?: Array<string | number> | null; poll?: PollCreate | null; nonce?: string | number | null; enforce_nonce?: boolean | null; tts?: boolean | null; message_reference?: ReferenceRequest | null; shared_client_theme?: unknown; character_id?: string | number | null; last_read_id?: string | number | null; archive_consent?: boolean; bridge_consent?: boolean; first_attempt_ms?: number | null; written_after_id?: string | number | null; roll?: boolean; ciphertext?: string | null; roster?: string | null };

export type MessageEdit = { content?: string | null; embeds?: Array<Embed> | null; allowed_mentions?: AllowedMentions | null; flags?: string | number | null; attachments?: Array<AttachmentRequest> | null; components?: Array<ActionRow | SectionComponent | TextDisplay | MediaGallery | FileDisplay | Separator | Collapsible | Container> | null; sticker_ids?: Array<string | number> | null; archive_consent?: boolean; page_version_id?: string | number; ciphertext?: string; roster?: string };

export type MessageInteractionObject = { id: string; type: number; name: string; user: UserObject };

export type MessageObject = { id: string; type: number; channel_id: string; author: UserObject; content: string; timestamp: string; edited_timestamp: string | null; tts: boolean; mention_everyone: boolean; mentions: Array<UserObject>; mention_roles: Array<string>; embeds: Array<EmbedObject>; flags: number; attachments: Array<AttachmentObject>; components: unknown; pinned: boolean; reactions?: Array<ReactionObject>; sticker_items?: Array<StickerItemObject>; nonce?: string | number; message_reference?: MessageReferenceObject; referenced_message?: MessageObject | null; guild_id?: string; member?: PartialMemberObject; channel_type?: number; thread?: ThreadObject; call?: CallRecordObject; webhook_id?: string; application_id?: string; interaction_metadata?: MetadataObject; interaction?: MessageInteractionObject; poll?: PollObject; message_snapshots?: Array<SnapshotObject>; bridge?: string; keeps_unread?: boolean; reaction_roles?: Array<ReactionRoleObject>; moved?: MoveNoticeObject; page?: PageObject; character?: PostedCharacterObject; roll?: RollObject; ciphertext?: string; encryption?: "requested" | "started" };

export type MessageReferenceObject = { type: number; channel_id: string; message_id?: string; guild_id?: string };

export type MessageReportCreate = { category: "spam" | "harassment" | "hate" | "sexual" | "danger" | "other"; comment?: string; signed?: string };

export type MetadataObject = { id: string; type: number; user: UserObject; authorizing_integration_owners: { [key: string]: string }; name?: string; command_type?: number; original_response_message_id?: string; target_user?: UserObject; target_message_id?: string; interacted_message_id?: string; triggering_interaction_metadata?: MetadataObject };

export type MfaLevelObject = { level: number };

export type MfaLevelPut = { level: 0 | 1 };

export type MfaLogin = { ticket: string; code: string };

export type MfaLoginObject = { user_id: string; token: string; user_settings: LoginSettings };

export type MissingAvatar = { character_id: string; name: string; url: string };

export type Modal = { custom_id: string; title: string; components: Array<InputRow | LabelComponent | TextDisplay> };

export type ModalCallback = { data: Modal; type: 9 };

export type ModalData = { id: string | number; custom_id: string; components: Array<SubmittedPart>; attachments?: Array<AttachmentRequest> | null };

export type ModalRequest = { application_id: string | number; channel_id: string | number; nonce?: string | number | null; locale?: string | null; archive_consent?: boolean; data: ModalData; type: 5 };

export type ModeratorActionObject = { id: string; user_id: string | null; action_type: number; target_id: string | null; reason: string | null; expires_at: string; effects: Array<UndoEffectObject> };

export type ModeratorNoteObject = { id: string; user_id: string; author_id: string; content: string };

export type MoveForm = { channel_id: string | number; messages?: Array<string | number> | null; name?: string | null; applied_tags?: Array<string | number> | null; accepted_warnings?: Array<"readers" | "age_restriction" | "archive" | "retention"> | null };

export type MoveNoticeObject = { count: number; message_id: string };

export type MoveObject = { action_id: string; channel_id: string; message_id: string; count: number };

export type MovedMessageObject = { channel_id: string | null; message: MessageObject | null };

export type MuteConfig = { end_time: string | null; selected_time_window: number | null };

export type MuteConfigPut = { end_time?: string | null; selected_time_window?: number | null };

export type MutualGuild = { id: string; nick: string | null };

export type MyAppealObject = { id: string; guild_id: string | null; created_at: string; state: string; answer: string; decided_at: string | null; text: string; seen: boolean };

export type MyAuthorObject = { author: UserObject; claimed: boolean; moving: boolean };

export type MyBanObject = { guild_id: string; guild_name: string; reason: string | null; lifted: boolean; appeal: MyAppealObject | null; can_appeal: boolean };

export type MyCasesObject = { reports: Array<MyReportObject>; bans: Array<MyBanObject>; notices: Array<NoticeObject> };

export type MyClaimsObject = { service: string; bot: boolean; login: boolean; authors: Array<MyAuthorObject> };

export type MyGuildObject = { id: string; name: string; icon: string | null; owner: boolean; permissions: string; features: Array<string>; banner: string | null; approximate_member_count?: number; approximate_presence_count?: number };

export type MyMemberPatch = { nick?: string | null; bio?: string | null; avatar?: string | null; banner?: string | null };

export type MyNick = { nick?: string | null };

export type MyProfilePatch = { bio?: string | null; pronouns?: string | null; accent_color?: number | null; banner?: string | null };

export type MyReportObject = { id: string; guild_id: string | null; created_at: string; state: string; answer: string; decided_at: string | null; guild_name: string; names: Array<string>; message_id: string | null; category: string; comment: string; seen: boolean };

export type MySsoStart = { provider: string; purpose: "link" | "proof"; password?: string | null; force_login?: boolean };

export type MyUserPatch = { username?: string; global_name?: string | null; bio?: string | null; pronouns?: string | null; accent_color?: number | null; password?: string | null; new_password?: string | null; avatar?: string | null; banner?: string | null; email?: string | null };

export type NewAccountObject = { token: string; show_verification_form: boolean };

export type NonVotersObject = { users: Array<UserObject> | null };

export type NotReady = { message: string; code: 0 | 10002 | 10003 | 10004 | 10005 | 10006 | 10007 | 10008 | 10009 | 10011 | 10013 | 10014 | 10015 | 10026 | 10029 | 10031 | 10057 | 10060 | 10061 | 10062 | 10063 | 10065 | 10066 | 10067 | 10070 | 10097 | 10129 | 20001 | 20002 | 20013 | 20016 | 20024 | 30001 | 30002 | 30003 | 30004 | 30005 | 30007 | 30008 | 30010 | 30013 | 30016 | 30018 | 30019 | 30031 | 30032 | 30033 | 30034 | 30038 | 30039 | 30045 | 30047 | 30058 | 30060 | 40005 | 40006 | 40007 | 40011 | 40032 | 40033 | 40060 | 40061 | 40067 | 40069 | 50001 | 50002 | 50003 | 50004 | 50005 | 50006 | 50007 | 50008 | 50009 | 50013 | 50014 | 50020 | 50021 | 50024 | 50025 | 50026 | 50027 | 50028 | 50033 | 50034 | 50035 | 50041 | 50045 | 50055 | 50068 | 50074 | 50081 | 50083 | 50109 | 50142 | 50159 | 50160 | 50161 | 50162 | 50167 | 50168 | 50173 | 60001 | 60002 | 60003 | 60008 | 60011 | 80000 | 80002 | 80003 | 80004 | 80006 | 80007 | 90001 | 110000 | 130000 | 150006 | 160002 | 160004 | 160005 | 160006 | 160011 | 160014 | 180000 | 200000 | 200001 | 220001 | 220002 | 220003 | 350000 | 500000 | 520001 | 520003 | 520006 | 990001 | 990002 | 990003 | 990004 | 990005 | 990020 | 990021 | 990022 | 990050 | 990051 | 990052 | 990053 | 990101 | 990102 | 990201 | 990202 | 990203 | 990204 | 990205 | 990206 | 990207 | 990208 | 990401 | 990402 | 990403 | 990404 | 990601 | 990651 | 990652 | 990731 | 990732 | 990751 | 990752 | 990753 | 990760 | 990801 | 990802 | 990803 | 990804 | 990805 | 990901 | 991001 | 991011 | 991012 | 991013; documents_indexed: number; retry_after: number };

export type NoteCreate = { content: string };

export type NoteObject = { user_id: string; note_user_id: string; note: string };

export type NotePut = { note?: string | null };

export type NoticeObject = { id: string; guild_id: string | null; guild_name: string; created_at: string; kind: string; actor: string; reason: string | null; channel_id: string | null; count: number; sent_at: string | null; until: string | null; seen: boolean };

export type NoticesAck = { last_id: string | number };

export type NotificationSettingsBulk = { guilds: { [key: string]: NotificationSettingsPatch } };

export type NotificationSettingsObject = { guild_id: string | null; message_notifications: number; muted: boolean; mute_config: MuteConfig | null; suppress_everyone: boolean; suppress_roles: boolean; mobile_push: boolean; hide_muted_channels: boolean; mute_scheduled_events: boolean; notify_highlights: number; flags: number; version: number; channel_overrides: Array<ChannelOverrideObject> };

export type NotificationSettingsPatch = { message_notifications?: number | null; muted?: boolean | null; mute_config?: MuteConfigPut | null; suppress_everyone?: boolean | null; suppress_roles?: boolean | null; mobile_push?: boolean | null; hide_muted_channels?: boolean | null; mute_scheduled_events?: boolean | null; notify_highlights?: number | null; flags?: number | null; channel_overrides?: { [key: string]: ChannelOverridePatch } | null };

export type NthWeekday = { n: -1 | 1 | 2 | 3 | 4 | 5; day: number };

export type NthWeekdayObject = { n: number; day: number };

export type OAuthRedirectObject = { location: string };

export type OAuthTokenObject = { access_token: string; expires_in: number; scope: string; token_type: string; refresh_token?: string; id_token?: string; guild?: GuildObject; webhook?: { [key: string]: unknown } };

export type OccurrenceAttendancePut = { response?: 0 | 1 | null };

export type OccurrenceObject = { event_exception_id: string; original_scheduled_start_time: string; scheduled_start_time: string; scheduled_end_time: string | null; is_canceled: boolean; has_exception: boolean; attends: boolean; declines: boolean };

export type OnboardingObject = { guild_id: string; prompts: Array<PromptObject>; default_channel_ids: Array<string>; enabled: boolean; mode: number };

export type OnboardingPut = { prompts?: Array<PromptForm> | null; enabled?: boolean | null; default_channel_ids?: Array<string | number> | null; mode?: 0 | 1 | null };

export type OperatorResetObject = { operator: string; created_at: string };

export type Option = { type: number; name: string; description: string; required?: boolean; autocomplete?: boolean; choices?: Array<Choice>; options?: Array<Option>; channel_types?: Array<number>; min_value?: number; max_value?: number; min_length?: number; max_length?: number; name_localizations?: { [key: string]: string }; description_localizations?: { [key: string]: string }; name_localized?: string; description_localized?: string; file_types?: Array<string> };

export type OptionForm = { title: string; id?: string | number | null; description?: string | null; emoji_id?: string | number | null; emoji_name?: string | null; emoji_animated?: boolean | null; role_ids?: Array<string | number> | null; channel_ids?: Array<string | number> | null };

export type OptionInput = { type: number; name: string; value?: string | number | boolean | null; focused?: boolean; options?: Array<SubcommandInput> | null };

export type OptionObject = { id: string; title: string; description: string; emoji: SettingsEmojiObject; role_ids: Array<string>; channel_ids: Array<string> };

export type OverflowMenu = { id?: number | null; groups: Array<OverflowMenuGroup>; type: 25 };

export type OverflowMenuGroup = { components: Array<MenuActionItem>; label?: string | null };

export type OverwriteObject = { id: string; type: 0 | 1; allow: string; deny: string };

export type OverwritePut = { type?: 0 | 1 | null; allow?: string | number | null; deny?: string | number | null };

export type OverwriteRequest = { type?: 0 | 1 | null; allow?: string | number | null; deny?: string | number | null; id: string | number };

export type OwnerProof = { password?: string | null };

export type PackStickerObject = { id: string; name: string; tags: string; type: number; format_type: number; description: string | null; pack_id: string; sort_value: number };

export type PageForm = { role_ids: Array<string | number> };

export type PageObject = { role_ids: Array<string>; version_id: string; editor_id: string; has_coauthors: boolean };

export type PageSummaryObject = { channel_id: string; message_id: string; title: string; channel_name: string; age_restricted: boolean };

export type PageVersionObject = { id: string; author_id: string; timestamp: string; content: string };

export type PartialMemberObject = { roles: Array<string>; joined_at: string; nick: string | null; avatar: string | null; communication_disabled_until: string | null; flags: number; deaf: boolean; mute: boolean; banner: string | null; premium_since: null; pending: boolean; holds?: number };

export type PasskeyAccountObject = { recovery_key: string; token: string };

export type PasskeyAssertionForm = { ticket: string; credential: string };

export type PasskeyCheck = { credential: string };

export type PasskeyCreate = { password?: string | null; name?: string; ticket?: string; credential?: string };

export type PasskeyCreated = { ticket?: string; challenge?: string; id?: string; type?: number; name?: string };

export type PasskeyLogin = { ticket: string; credential: string; undelete?: boolean };

export type PasskeyObject = { id: string; type: number; name: string; cred_id: string; last_used: string | null; created_at: string; domain: string; usable: boolean };

export type PasskeyPatch = { name: string };

export type PasskeyRegister = { ticket: string; credential: string; name: string; global_name?: string | null; invite?: string | null; claim?: string | null; guild_creators?: "everyone" | "operators" };

export type PasskeySignalsObject = { origin: string | null; user_handle: string; name: string; display_name: string; credential_ids: Array<string> | null };

export type PasskeySignupStart = { username: string; global_name?: string | null; invite?: string | null; claim?: string | null };

export type PasskeyStatusObject = { obsolete: boolean };

export type PasswordForm = { password: string };

export type PermissionDryRunForm = { change: "role" | "delete_role" | "give_role" | "take_role" | "overwrites" | "sync"; role_id?: string | number | null; permissions?: string | number | null; user_ids?: Array<string | number> | null; channel_id?: string | number | null; permission_overwrites?: Array<OverwriteRequest> | null; parent_id?: string | number | null };

export type PermissionDryRunObject = { gains: Array<VisibilityChangeObject>; losses: Array<VisibilityChangeObject> };

export type PermissionExplanationObject = { allowed: boolean; reasons: Array<string> };

export type PermissionsObject = { permissions: string };

export type PermissionsPut = { permissions?: Array<CommandOverwriteForm> | null };

export type PinnedMessageObject = { pinned_at: string; message: MessageObject };

export type PinnedMessagesObject = { items: Array<PinnedMessageObject>; has_more: boolean };

export type PollAnswerCreate = { poll_media: PollMedia };

export type PollAnswerObject = { answer_id: number; poll_media: PollMediaObject };

export type PollCreate = { question: PollQuestion; answers: Array<PollAnswerCreate>; duration?: number | null; allow_multiselect?: boolean | null; layout_type?: 1 | null };

export type PollEmoji = { id?: string | number | null; name?: string | null };

export type PollMedia = { text?: string | null; emoji?: PollEmoji | null };

export type PollMediaObject = { text: string; emoji?: ReactionEmojiObject };

export type PollObject = { question: PollMediaObject; answers: Array<PollAnswerObject>; expiry: string; allow_multiselect: boolean; layout_type: number; results?: PollResultsObject };

export type PollQuestion = { text: string };

export type PollResultsObject = { answer_counts: Array<AnswerCountObject>; is_finalized: boolean; voter_count?: number };

export type PollVoteForm = { answer_ids: Array<number> };

export type PostAnswerObject = { message?: MessageObject; post?: ThreadObject };

export type PostObject = { id: string; type: number; guild_id: string; parent_id: string; owner_id: string; name: string; flags: number; last_message_id: string | null; rate_limit_per_user: number; thread_metadata: ThreadMetadataObject; message_count: number; total_message_sent: number; member_count: number; last_pin_timestamp?: string; applied_tags?: Array<string>; member?: ThreadMemberObject; newly_created?: boolean; contact?: boolean; last_reply?: LastReplyObject; replied?: boolean; solved?: boolean; answer_id?: string; message: MessageObject };

export type PostedCharacterObject = { id: string; name: string; avatar: string | null };

export type PreferencesObject = { keywords: Array<string>; delay_s: number; quiet_hours: Array<QuietHours>; time_zone: string; allowed_user_ids: Array<string>; show_text: boolean; mail: "hourly" | "daily" | "never"; automatic_time_zone: boolean };

export type PreferencesPatch = { keywords?: Array<string>; delay_s?: number; quiet_hours?: Array<QuietHours>; time_zone?: string; allowed_user_ids?: Array<string | number>; show_text?: boolean; mail?: "hourly" | "daily" | "never"; automatic_time_zone?: boolean };

export type PreviewObject = { channel_id: string; message: MessageObject | null; total: MessageCount | null; unavailable: boolean };

export type PreviewRequest = { channel_id: string | number; after?: string | number | null };

export type PreviewsForm = { channels: Array<PreviewRequest> };

export type PrivateUserObject = { id: string; username: string; global_name: string | null; avatar: string | null; discriminator: string; public_flags: number; flags: number; primary_guild: null; avatar_decoration_data: null; bot?: boolean; imported?: boolean; guest?: boolean; mfa_enabled: boolean; locale: string; verified?: boolean; email?: string | null; premium_type: number; banner: string | null; accent_color: number | null; bio?: string; pronouns?: string; token?: string; operator?: boolean; dm_card?: string };

export type ProfileMetadata = { bio: string; pronouns: string; accent_color: number | null; banner: string | null; theme_colors: null; emoji: null; popout_animation_particle_type: null; profile_effect: null; guild_id?: string };

export type ProfileObject = { user: ProfileUserObject; user_profile: ProfileMetadata; badges: Array<unknown>; guild_badges: Array<unknown>; connected_accounts: Array<unknown>; premium_type: null; premium_since: null; premium_guild_since: null; legacy_username: null; mutual_guilds?: Array<MutualGuild>; mutual_friends?: Array<UserObject>; mutual_friends_count?: number; guild_member?: MemberObject; guild_member_profile?: ProfileMetadata };

export type ProfileUserObject = { id: string; username: string; global_name: string | null; avatar: string | null; discriminator: string; public_flags: number; flags: number; primary_guild: null; avatar_decoration_data: null; bot?: boolean; imported?: boolean; guest?: boolean; bio: string; banner: string | null; accent_color: number | null };

export type PromptForm = { title: string; options: Array<OptionForm>; id?: string | number | null; single_select?: boolean | null; required?: boolean | null; in_onboarding?: boolean | null; type?: 0 | 1 | null };

export type PromptObject = { id: string; title: string; options: Array<OptionObject>; single_select: boolean; required: boolean; in_onboarding: boolean; type: number };

export type ProofObject = { proof: string; expires_in: number; method_id?: string };

export type ProtoObject = { settings: string };

export type ProtoPatch = { settings: string; required_data_version?: number | null };

export type ProviderObject = { id: string; name: string; mode: string };

export type PruneBody = { days?: number | null; compute_prune_count?: boolean | null; include_roles?: Array<string | number> | string | null };

export type PruneObject = { pruned: number | null };

export type PublicApplicationObject = { id: string; name: string; icon: string | null; description: string; bot: UserObject; bot_public: boolean; bot_require_code_grant: boolean; verify_key: string; flags: number; flags_new: string; type: null };

export type QueueDecision = { action: "admit" | "kick" | "ban"; user_ids?: Array<string | number> | null };

export type QueueOutcome = { user_ids: Array<string>; waiting: number };

export type QuietHours = { days: Array<number>; start: string; end: string };

export type QuoteObject = { id: string; author_id: string; author_name: string; content: string; files: Array<string>; attachments: Array<AttachmentObject>; age_restricted: boolean; is_verified?: boolean; signed?: string };

export type RadioGroup = { id?: number | null; custom_id: string; options: Array<GroupOption>; required?: boolean | null; type: 21 };

export type RaidProtectionObject = { enabled: boolean; joins_per_minute: number | null; normal: number; limit: number | null; active_until: string | null; invites_closed_until: string | null; waiting: number; longer_limits: Array<number> };

export type RaidProtectionPatch = { enabled?: boolean; joins_per_minute?: number | null; active?: boolean };

export type ReactionEmojiObject = { id: string | null; name: string | null; animated?: boolean };

export type ReactionObject = { emoji: ReactionEmojiObject; count: number; count_details: CountDetailsObject; me: boolean; me_burst: boolean; burst_colors: Array<unknown> };

export type ReactionRoleObject = { emoji: ReactionEmojiObject; role_id: string };

export type ReasonObject = { reason: string; text: string; subject: string; count: number };

export type RecentMessagesDelete = { user_id: string | number; seconds?: number };

export type RecipientPut = { access_token?: string | null; nick?: string | null; roster?: string | null };

export type RecoveryKeyObject = { recovery_key: string };

export type RecurrenceForm = { start: string; frequency: 0 | 1 | 2 | 3; end?: string | null; interval?: 0 | 1 | 2 | null; by_weekday?: Array<number> | null; by_n_weekday?: Array<NthWeekday> | null; by_month?: Array<number> | null; by_month_day?: Array<number> | null; by_year_day?: Array<number> | null; count?: number | null; time_zone?: string | null };

export type RecurrenceObject = { start: string; end: string | null; frequency: number; interval: number; by_weekday: Array<number> | null; by_n_weekday: Array<NthWeekdayObject> | null; by_month: Array<number> | null; by_month_day: Array<number> | null; by_year_day: null; count: null; time_zone?: string };

export type ReferenceRequest = { message_id: string | number; channel_id?: string | number | null; guild_id?: string | number | null; type?: 0 | 1 | null; fail_if_not_exists?: boolean | null };

export type RefreshUrls = { attachment_urls: Array<string> };

export type RefreshedUrl = { original: string; refreshed: string | null };

export type RefreshedUrls = { refreshed_urls: Array<RefreshedUrl> };

export type RegisterForm = { username: string; password: string; global_name?: string | null; invite?: string | null; claim?: string | null; guild_creators?: "everyone" | "operators" };

export type RegistrationOptionsObject = { mode: string; mail: boolean; passkey_origin: string | null; providers: Array<ProviderObject>; identity: ServerIdentity; sso_only: boolean };

export type RelationshipObject = { id: string; type: number; nickname: string | null; since: string; user?: UserObject; user_ignored: boolean };

export type RelationshipPatch = { nickname?: string | null };

export type RelationshipPut = { type?: 1 | 2 | null };

export type RemoteActivity = { name: string; type?: 0 | 2 | 3 | 5; details?: string; state?: string; started_at_ms?: number | null };

export type RemoteActivityForm = { token: string; activity?: RemoteActivity | null };

export type RemoteCodeForm = { origin?: string | null };

export type RemoteCodeObject = { id: string; code: string; url: string; qr_code: string; expires_in: number };

export type RemotePairForm = { code: string; name: string; mobile?: boolean; sets_activity?: boolean };

export type RemoteReceiptObject = { time_ms: number; on_time: boolean };

export type RemoteSignalForm = { token: string; action: "press" | "release" | "mute" | "unmute" | "toggle_mute" | "deafen" | "undeafen" | "toggle_deafen" | "ping"; sent_at_ms?: number | null };

export type RemoteStatus = { in_call: boolean; self_mute: boolean; self_deaf: boolean };

export type RemoteTokenForm = { token: string };

export type RemoteTokenObject = { token: string };

export type ReportCreate = { category: "spam" | "harassment" | "hate" | "sexual" | "danger" | "other"; comment?: string };

export type ReportDecision = { state: "actioned" | "dismissed"; answer?: string };

export type ReportObject = { id: string; guild_id: string | null; created_at: string; state: string; answer: string; decided_at: string | null; reporter: UserObject | null; user: UserObject | null; moderator: UserObject | null; category: string; comment: string; names: Array<string>; bio: string; channel_id: string | null; channel_name: string; message_id: string | null; context: Array<QuoteObject> };

export type RequestLogEntry = { source: "rest" | "gateway" | "interaction"; subject: string; reason: string; remedy: string; code: number; status: number; details: Array<string>; at_ms: number; count: number };

export type ResetLinkForm = { token: string };

export type ResetLinkStatusObject = { username: string | null; restores_email?: boolean; user_id?: string };

export type ResetObject = { token?: string; user_id?: string; mfa?: boolean; totp?: boolean; backup?: boolean; sms?: boolean; webauthn?: null; ticket?: string; ended?: Array<ReviewItem>; backup_codes?: Array<BackupCodeObject> };

export type ResetPasswordForm = { token: string; password: string; code?: string | null };

export type ResourceObject = { type: number; message: MessageObject };

export type RetentionObject = { rules: Array<RetentionRuleObject>; pending_at?: string };

export type RetentionPreview = { messages: number; files: number; file_bytes: number; audit_log_entries: number; partial: boolean };

export type RetentionRuleObject = { message_days: number | null; file_days: number | null; audit_log_days: number | null; keep_pins: boolean; include_dms: boolean; exempt: boolean; level: "server" | "guild" | "channel"; starts_at: string | null };

export type ReviewItem = { type: "passkey" | "identity" | "email" | "former_email" | "second_factor" | "recovery_key" | "authorization" | "application" | "bot" | "integration" | "role" | "webhook" | "invite" | "friend" | "ownership" | "operator" | "username" | "application_url" | "webhook_url"; id: string; name: string; place: string | null; created_at: string | null; recent: boolean; removable: boolean };

export type ReviewObject = { items: Array<ReviewItem> };

export type ReviewRemoval = { type: "passkey" | "identity" | "email" | "former_email" | "second_factor" | "recovery_key" | "authorization" | "application" | "bot" | "integration" | "role" | "webhook" | "invite" | "friend" | "ownership" | "operator" | "username" | "application_url" | "webhook_url"; id: string; password: string };

export type RevokeForm = { client_id?: string; client_secret?: string; token?: string };

export type Ring = { recipients?: Array<string | number> | null };

export type Ringable = { ringable: boolean };

export type RoleColors = { primary_color?: number | null; secondary_color?: number | null; tertiary_color?: number | null };

export type RoleColorsObject = { primary_color: number; secondary_color: number | null; tertiary_color: number | null };

export type RoleCreate = { name?: string | null; permissions?: string | number | null; color?: number | null; colors?: RoleColors | null; hoist?: boolean | null; mentionable?: boolean | null; unicode_emoji?: string | null; icon?: string | null };

export type RoleMenuObject = { message_id: string; channel_id: string; author_id: string | null; style: "buttons" | "reactions"; single_select: boolean; options: Array<MenuOptionObject>; problem: "message_deleted" | "controls_missing" | null };

export type RoleMenuPut = { options: Array<MenuOptionForm>; style?: "buttons" | "reactions"; single_select?: boolean };

export type RoleMove = { target_id: string | number };

export type RoleObject = { id: string; name: string; permissions: string; position: number; color: number; colors: RoleColorsObject; hoist: boolean; managed: boolean; mentionable: boolean; icon: string | null; unicode_emoji: string | null; flags: number; tags?: RoleTagsObject };

export type RolePatch = { name?: string | null; permissions?: string | number | null; color?: number | null; colors?: RoleColors | null; hoist?: boolean | null; mentionable?: boolean | null; unicode_emoji?: string | null; icon?: string | null };

export type RolePosition = { id?: string | number | null; position?: number | null };

export type RoleSelect = { id?: number | null; custom_id: string; placeholder?: string | null; min_values?: number | null; max_values?: number | null; disabled?: boolean | null; required?: boolean | null; default_values?: Array<DefaultValue> | null; type: 6 };

export type RoleTagsObject = { bot_id: string };

export type RollObject = { terms: Array<DiceTermObject>; total: number; number: number };

export type RosterCreate = { roster: string };

export type RosterEntry = { member: MemberObject; last_active: string | null; signals: Array<"flagged" | "reported" | "timed_out" | "queued" | "automod">; former_name: string | null };

export type RosterMemberObject = { user: string; card: Card | null };

export type RosterObject = { members: Array<RosterEntry>; total: number; next: string | null };

export type RostersObject = { rosters: Array<string>; members: Array<RosterMemberObject>; last_message_id: string | null };

export type RouteObject = { protocol: string; host: string; port: number; ufrag: string; password: string };

export type RuleCreate = { trigger_metadata?: TriggerMetadata | null; actions?: Array<ActionRequest> | null; enabled?: boolean | null; exempt_roles?: Array<string | number> | null; exempt_channels?: Array<string | number> | null; name: string; event_type: 1 | 2; trigger_type: 1 | 3 | 4 | 5 | 6 };

export type RuleObject = { id: string; guild_id: string; creator_id: string; name: string; event_type: number; trigger_type: number; trigger_metadata: TriggerMetadataObject; actions: Array<AutomodActionObject>; enabled: boolean; exempt_roles: Array<string>; exempt_channels: Array<string> };

export type RulePatch = { trigger_metadata?: TriggerMetadata | null; actions?: Array<ActionRequest> | null; enabled?: boolean | null; exempt_roles?: Array<string | number> | null; exempt_channels?: Array<string | number> | null; name?: string; event_type?: 1 | 2; trigger_type?: 1 | 3 | 4 | 5 | 6 };

export type SaveData = { channel_id: string; message_id: string; guild_id: string | null; saved_at: string; due_at: string | null; author_summary: string; channel_summary: string; message_summary: string; notes: string };

export type SavePut = { due_at?: string | null };

export type SavedMessageObject = { message: MessageObject | null; save_data: SaveData };

export type ScheduleCreate = { channel_id: string | number; scheduled_at: string; content?: string; reply_to?: string | number | null; ping?: boolean; attachments?: Array<AttachmentRequest> | null; sticker_ids?: Array<string | number> | null; character_id?: string | number | null; nonce?: string | number | null; enforce_nonce?: boolean | null; archive_consent?: boolean; ciphertext?: string | null; roster?: string | null };

export type ScheduleEdit = { scheduled_at?: string; content?: string; archive_consent?: boolean; ciphertext?: string | null; roster?: string | null };

export type ScheduledEventObject = { id: string; guild_id: string; name: string; description: string | null; channel_id: string | null; creator_id: string | null; image: string | null; scheduled_start_time: string; scheduled_end_time: string | null; status: number; entity_type: number; entity_id: string | null; entity_metadata: LocationObject | null; recurrence_rule: RecurrenceObject | null; guild_scheduled_event_exceptions: Array<ExceptionObject>; privacy_level: number; creator?: UserObject; user_count?: number; user_rsvp?: AttendanceObject | null; declined_count?: number; occurrence_rsvp?: AttendanceObject };

export type ScheduledMessageObject = { id: string; channel_id: string; scheduled_at: string; content: string; reply_to: string | null; ping: boolean; error: SendError | null; attachments: Array<AttachmentObject>; sticker_items: Array<StickerItemObject>; character?: PostedCharacterObject; ciphertext?: string };

export type SearchResultsObject = { messages: Array<Array<FoundMessageObject>>; total_results: number; doing_deep_historical_index: boolean; threads: Array<ThreadObject>; members: Array<ThreadMemberObject> };

export type SectionComponent = { id?: number | null; components: Array<TextDisplay>; accessory: Button | OverflowMenu | Thumbnail; type: 9 };

export type SecureAccountForm = { password: string; new_password?: string | null; keep_method_id?: string | number | null };

export type SecuredAccountObject = { token: string; proof: string; recovery_key?: string; backup_codes?: Array<BackupCodeObject>; ended: Array<ReviewItem> };

export type SecurityEventObject = { id: string; type: string; created_at: string; detail: string | null; os: string | null; platform: string | null; alert: boolean; current: boolean; approved?: boolean };

export type SecurityHistoryObject = { events: Array<SecurityEventObject>; session_started_at: string };

export type SelectOption = { label: string | number; value: string | number; description?: string | null; default?: boolean | null; emoji?: ComponentEmoji | null };

export type SelfVoicePatch = { channel_id?: string | number | null; suppress?: boolean | null; request_to_speak_timestamp?: string | null };

export type SendError = { code: number; message: string };

export type Separator = { id?: number | null; spacing?: 1 | 2 | null; divider?: boolean | null; type: 14 };

export type ServerConfigObject = { gif_provider: string | null; direct_gifs: DirectGifsObject | null; limits: ContentLimits; identity: ServerIdentity; files: FileLimitsObject | null; public_archive: boolean; guild_creators: string; has_sso: boolean; public_url: string | null; guest_links: boolean; encrypted_dms: boolean };

export type ServerIdentity = { name: string; icon: string | null; privacy_url: string | null; terms_url: string | null; legal_notice_url: string | null };

export type SessionStartLimit = { total: number; remaining: number; reset_after: number; max_concurrency: number };

export type SessionStatusForm = { token: string };

export type SessionStatusObject = { ended: boolean; reason: "device_logout" | "other" | null };

export type SettingsEmojiObject = { id: string | null; name: string | null; animated: boolean };

export type SlackAction = { text?: string | SlackText | null; url?: string | null };

export type SlackAttachment = { fallback?: string | null; pretext?: string | null; color?: string | null; title?: string | null; title_link?: string | null; text?: string | null; author_name?: string | null; author_link?: string | null; author_icon?: string | null; fields?: Array<SlackField> | null; blocks?: Array<SlackBlock> | null; image_url?: string | null; actions?: Array<SlackAction> | null; thumb_url?: string | null; footer?: string | null; footer_icon?: string | null; ts?: number | string | null };

export type SlackBlock = { type?: string | null; text?: string | SlackText | null; fields?: Array<SlackText> | null; elements?: Array<SlackPart> | null; accessory?: SlackElement | null; image_url?: string | null; alt_text?: string | null; title?: string | SlackText | null; title_url?: string | null; video_url?: string | null; rows?: Array<Array<SlackCell | null>> | null };

export type SlackCell = { text?: string | number | null; elements?: Array<SlackPart> | null };

export type SlackElement = { type?: string | null; text?: string | SlackText | null; url?: string | null; style?: string | SlackStyle | null; name?: string | null; unicode?: string | null; skin_tone?: number | null; user_id?: string | null; channel_id?: string | null; usergroup_id?: string | null; range?: string | null; timestamp?: number | string | null; format?: string | null; fallback?: string | null; value?: string | number | boolean | null };

export type SlackField = { title?: string | null; name?: string | null; value?: string | number | boolean | null; short?: boolean | null; inline?: boolean | null };

export type SlackItem = { type?: string | null; text?: string | SlackText | null; url?: string | null; style?: string | SlackStyle | null; name?: string | null; unicode?: string | null; skin_tone?: number | null; user_id?: string | null; channel_id?: string | null; usergroup_id?: string | null; range?: string | null; timestamp?: number | string | null; format?: string | null; fallback?: string | null; value?: string | number | boolean | null; elements?: Array<SlackElement> | null };

export type SlackMessage = { text?: string | null; username?: string | null; icon_url?: string | null; attachments?: Array<SlackAttachment> | null; blocks?: Array<SlackBlock> | null };

export type SlackPart = { type?: string | null; text?: string | SlackText | null; url?: string | null; style?: string | SlackStyle | null; name?: string | null; unicode?: string | null; skin_tone?: number | null; user_id?: string | null; channel_id?: string | null; usergroup_id?: string | null; range?: string | null; timestamp?: number | string | null; format?: string | null; fallback?: string | null; value?: string | number | boolean | null; elements?: Array<SlackItem> | null; indent?: number | null; offset?: number | null; border?: number | null; language?: string | null };

export type SlackStyle = { bold?: boolean | null; italic?: boolean | null; strike?: boolean | null; underline?: boolean | null; code?: boolean | null };

export type SlackText = { type?: string | null; text?: string | null };

export type SnapshotObject = { message: ForwardedObject };

export type SoundCreate = { volume?: number | null; emoji_id?: string | number | null; emoji_name?: string | null; name: string; sound: string };

export type SoundObject = { sound_id: string; name: string; volume: number; emoji_id: string | null; emoji_name: string | null; available: boolean; guild_id?: string; user?: UserObject };

export type SoundPatch = { volume?: number | null; emoji_id?: string | number | null; emoji_name?: string | null; name?: string };

export type SoundSend = { sound_id: string | number; source_guild_id?: string | number | null };

export type SoundsObject = { items: Array<SoundObject> };

export type SourceChannelObject = { id: string; name: string };

export type SourceGuildObject = { id: string; name: string; icon: string | null };

export type SsoCallbackForm = { ticket: string; provider: string; code: string; state: string; iss?: string | null };

export type SsoLogin = { ticket: string; provider: string; code: string; state: string; iss?: string | null; undelete?: boolean };

export type SsoLoginObject = { login?: LoginObject; newcomer?: SsoSignupObject };

export type SsoRegister = { ticket: string; username: string; global_name?: string | null; invite?: string | null; claim?: string | null; guild_creators?: "everyone" | "operators" };

export type SsoSignupObject = { ticket: string; mode: string; username: string; global_name: string | null };

export type SsoStart = { provider: string; force_login?: boolean };

export type SsoStarted = { url: string; redirect_uri: string; ticket: string };

export type StageCreate = { topic: string; channel_id: string | number; privacy_level?: 1 | 2 | null; guild_scheduled_event_id?: string | number | null; send_start_notification?: boolean | null };

export type StageInstanceObject = { id: string; guild_id: string; channel_id: string; topic: string; privacy_level: number; discoverable_disabled: boolean; guild_scheduled_event_id: string | null };

export type StagePatch = { topic?: string; privacy_level?: 1 | 2 };

export type StayForm = { username: string; password: string; invite: string };

export type StickerCreate = { name: string; tags: string; description?: string | null };

export type StickerItemObject = { id: string; name: string; format_type: number };

export type StickerObject = { id: string; name: string; tags: string; type: number; format_type: number; description: string | null; available: boolean; guild_id: string; user?: UserObject };

export type StickerPackObject = { id: string; sku_id: string; name: string; description: string | null; stickers: Array<PackStickerObject> };

export type StickerPacksObject = { sticker_packs: Array<StickerPackObject> };

export type StickerPatch = { name?: string; tags?: string; description?: string | null };

export type StringSelect = { id?: number | null; custom_id: string; placeholder?: string | null; min_values?: number | null; max_values?: number | null; disabled?: boolean | null; required?: boolean | null; options: Array<SelectOption>; type: 3 };

export type SubcommandForm = { type: 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11; name: string; name_localizations?: { [key: string]: string | null } | null; description: string; description_localizations?: { [key: string]: string | null } | null; required?: boolean | null; autocomplete?: boolean | null; choices?: Array<ChoiceForm> | null; channel_types?: Array<0 | 1 | 2 | 3 | 4 | 5 | 10 | 11 | 12 | 13 | 14 | 15 | 16> | null; min_value?: number | null; max_value?: number | null; min_length?: number | null; max_length?: number | null; file_types?: unknown; options?: Array<CommandOptionForm> | null };

export type SubcommandInput = { type: number; name: string; value?: string | number | boolean | null; focused?: boolean; options?: Array<ValueInput> | null };

export type SubmittedInput = { custom_id: string; value?: string | boolean | number | null; values?: Array<string | number> | null };

export type SubmittedPart = { type: 1 | 10 | 18; component?: SubmittedInput | null; components?: Array<SubmittedInput> | null };

export type TagObject = { emoji_id: string | null; emoji_name: string | null; id: string; name: string; moderated: boolean };

export type TagRequest = { emoji_id?: string | number | null; emoji_name?: string | null; name: string; id?: string | number | null; moderated?: boolean | null };

export type TargetUsersForm = { user_ids: Array<string | number> };

export type TargetsJobObject = { status: number; total_users: number; processed_users: number; created_at: string; completed_at: string; error_message: null };

export type TargetsPut = { target_users_file?: string | null };

export type TemplateChannel = { id: number; type: number; name: string; position: number; topic: string | null; bitrate: number; user_limit: number; nsfw: boolean; rate_limit_per_user: number; parent_id: string | null; permission_overwrites: Array<OverwriteObject>; default_auto_archive_duration: number | null; default_thread_rate_limit_per_user: number | null; available_tags: Array<TemplateTag> | null; default_reaction_emoji: TemplateEmoji | null; default_sort_order: number | null; default_forum_layout: number | null; default_tag_setting: string | null; template: string; theme_color: null; exact_type?: number; link_previews?: boolean; flags?: number; voice_encryption?: string; creates_rooms?: boolean; questions?: boolean };

export type TemplateCreate = { name: string; description?: string | null };

export type TemplateEmoji = { emoji_name: string; emoji_id: null };

export type TemplateGuild = { name: string; description: string | null; verification_level: number; default_message_notifications: number; explicit_content_filter: number; preferred_locale: string; afk_channel_id: string | null; afk_timeout: number; system_channel_id: string | null; system_channel_flags: number; roles: Array<TemplateRole>; channels: Array<TemplateChannel>; region: null };

export type TemplateObject = { code: string; name: string; description: string | null; usage_count: number; creator_id: string; creator: UserObject; created_at: string; updated_at: string; source_guild_id: string; serialized_source_guild: TemplateGuild; is_dirty: boolean | null };

export type TemplatePatch = { name?: string; description?: string | null };

export type TemplateRole = { id: number; name: string; permissions: string; color: number; colors: RoleColorsObject; hoist: boolean; mentionable: boolean; unicode_emoji: string | null; icon: null };

export type TemplateTag = { id: number; name: string; emoji_name: string | null; moderated: boolean; emoji_id: null };

export type TemplateUse = { name: string; icon?: string | null };

export type TextDisplay = { id?: number | null; content: string; type: 10 };

export type TextInput = { id?: number | null; custom_id: string; style: 1 | 2; label?: string | null; value?: string | null; placeholder?: string | null; required?: boolean | null; min_length?: number | null; max_length?: number | null; type: 4 };

export type ThreadFromMessage = { name: string; auto_archive_duration?: 60 | 1440 | 4320 | 10080 | null; rate_limit_per_user?: number | null };

export type ThreadMemberObject = { id: string; user_id: string; join_timestamp: string; flags: number; member?: MemberObject; presence?: null; guild_id?: string };

export type ThreadMetadataObject = { archived: boolean; auto_archive_duration: number; archive_timestamp: string; locked: boolean; create_timestamp: string; invitable?: boolean };

export type ThreadObject = { id: string; type: number; guild_id: string; parent_id: string; owner_id: string; name: string; flags: number; last_message_id: string | null; rate_limit_per_user: number; thread_metadata: ThreadMetadataObject; message_count: number; total_message_sent: number; member_count: number; last_pin_timestamp?: string; applied_tags?: Array<string>; member?: ThreadMemberObject; newly_created?: boolean; contact?: boolean; last_reply?: LastReplyObject; replied?: boolean; solved?: boolean; answer_id?: string };

export type ThreadOrPostBody = { name: string; auto_archive_duration?: 60 | 1440 | 4320 | 10080 | null; rate_limit_per_user?: number | null; type?: 10 | 11 | 12 | null; invitable?: boolean | null; message?: MessageCreateForm | null; applied_tags?: Array<string | number> | null };

export type ThreadsObject = { threads: Array<ThreadObject>; members: Array<ThreadMemberObject>; has_more: boolean };

export type Thumbnail = { id?: number | null; media: UnfurledMedia; description?: string | null; spoiler?: boolean | null; size?: 0 | 1 | 2 | 3 | 4 | null; type: 11 };

export type TokenForm = { client_id?: string; client_secret?: string; grant_type?: string; code?: string; redirect_uri?: string; code_verifier?: string; refresh_token?: string; scope?: string };

export type TokenObject = { token: string };

export type TopOptionForm = { type: 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11; name: string; name_localizations?: { [key: string]: string | null } | null; description: string; description_localizations?: { [key: string]: string | null } | null; required?: boolean | null; autocomplete?: boolean | null; choices?: Array<ChoiceForm> | null; channel_types?: Array<0 | 1 | 2 | 3 | 4 | 5 | 10 | 11 | 12 | 13 | 14 | 15 | 16> | null; min_value?: number | null; max_value?: number | null; min_length?: number | null; max_length?: number | null; file_types?: unknown; options?: Array<SubcommandForm> | null };

export type TotpDisable = { code: string };

export type TotpEnable = { password: string; secret?: string | null; code?: string | null };

export type TotpEnabled = { token: string; backup_codes: Array<BackupCodeObject> };

export type TotpQr = { url: string; image: string };

export type TotpQrForm = { secret: string };

export type TriggerMetadata = { keyword_filter?: Array<string> | null; regex_patterns?: Array<string> | null; allow_list?: Array<string> | null; presets?: Array<1 | 2 | 3> | null; mention_total_limit?: number | null; mention_raid_protection_enabled?: boolean | null };

export type TriggerMetadataObject = { keyword_filter?: Array<string>; regex_patterns?: Array<string>; allow_list?: Array<string>; presets?: Array<number>; mention_total_limit?: number; mention_raid_protection_enabled?: boolean };

export type UndoEffectObject = { kind: string; outlook: "ready" | "done" | "changed" | "gone" | "forbidden" | "limit" | "manual"; id: string; name?: string; key?: string; count?: number; user_id?: string; channel_type?: number; old_value?: unknown; new_value?: unknown };

export type UndoForm = { action_ids?: Array<string | number> | null; user_id?: string | number | null; seconds?: number; overwrite?: boolean };

export type UndoOwnForm = { action_type: 20 | 22 | 24 | 72; user_ids: Array<string | number> };

export type UndoneObject = { undone: Array<string>; left: Array<ModeratorActionObject> };

export type UnfurledMedia = { url: string };

export type UnreadStateObject = { id: string; last_message_id: string | null; last_read_id: string; mention_count: number; message_count: number | null };

export type UpdateCallback = { data?: WebhookEdit | null; type: 7 };

export type UploadRequest = { filename: string; file_size: number; id?: string | number | null };

export type UploadTargetObject = { upload_url: string; upload_filename: string; id?: string | number };

export type UploadTargetsObject = { attachments: Array<UploadTargetObject> };

export type UploadsCreate = { files: Array<UploadRequest> };

export type UserInfoObject = { sub: string; preferred_username?: string; nickname?: string | null; picture?: string; locale?: string; email?: string | null; email_verified?: boolean };

export type UserLookupObject = { users: Array<FoundUserObject>; is_complete: boolean };

export type UserObject = { id: string; username: string; global_name: string | null; avatar: string | null; discriminator: string; public_flags: number; flags: number; primary_guild: null; avatar_decoration_data: null; bot?: boolean; imported?: boolean; guest?: boolean };

export type UserSelect = { id?: number | null; custom_id: string; placeholder?: string | null; min_values?: number | null; max_values?: number | null; disabled?: boolean | null; required?: boolean | null; default_values?: Array<DefaultValue> | null; type: 5 };

export type UserSettingsPatch = { afk_timeout?: number; allow_accessibility_detection?: boolean; animate_emoji?: boolean; animate_stickers?: number; contact_sync_enabled?: boolean; convert_emoticons?: boolean; custom_status?: CustomStatus | null; default_guilds_restricted?: boolean; detect_platform_accounts?: boolean; developer_mode?: boolean; disable_games_tab?: boolean; enable_tts_command?: boolean; encryption_hint_seen?: boolean; explicit_content_filter?: number; favorite_channels?: Array<string | number>; favorite_emojis?: Array<string>; friend_discovery_flags?: number; friend_source_flags?: FriendSources | null; gif_auto_play?: boolean; gif_consent?: "" | "KLIPY" | "GIPHY"; guild_checklists?: Array<string | number>; guild_folders?: Array<GuildFolder>; guild_positions?: Array<string | number>; inline_attachment_media?: boolean; inline_embed_media?: boolean; last_channel_id?: string | number | null; locale?: string; locale_confirmed?: boolean; message_display_compact?: boolean; native_phone_integration_enabled?: boolean; passwordless?: boolean; render_embeds?: boolean; render_reactions?: boolean; restricted_guilds?: Array<string | number>; show_current_game?: boolean; status?: "online" | "idle" | "dnd" | "invisible"; stream_notifications_enabled?: boolean; theme?: "dark" | "light"; timezone_offset?: number; view_nsfw_commands?: boolean; view_nsfw_guilds?: boolean };

export type ValueInput = { type: number; name: string; value?: string | number | boolean | null; focused?: boolean };

export type VanityObject = { code: string | null; uses: number };

export type VanityPatch = { code: string | null };

export type VerificationPatch = { enabled?: boolean | null; description?: string | null; form_fields?: Array<FieldForm> | null };

export type VerificationRequirement = { type: "email" | "account_age" | "membership"; retry_after: number | null };

export type VerificationStatusObject = { verification_level: number; unmet: VerificationRequirement | null; skipped: Array<"email" | "phone"> };

export type VerifiedEmailObject = { user_id: string };

export type VerifyEmailForm = { token: string };

export type ViewObject = { permissions: string; channels: { [key: string]: string } };

export type ViolationObject = { user: UserObject; channel_id: string | null; message_id: string | null; content: string; matched_keyword: string | null; matched_content: string | null; folded: boolean; signs: Array<string> };

export type VisibilityChangeObject = { channel_ids: Array<string>; count: number; members: Array<MemberObject>; includes_you: boolean };

export type VoiceCheckObject = { expires_in: number; routes: Array<RouteObject>; ice_servers: Array<IceServer> };

export type VoicePatch = { channel_id?: string | number | null; suppress?: boolean | null };

export type VoiceRegionObject = { id: string; name: string; optimal: boolean; deprecated: boolean; custom: boolean };

export type VoiceRemoteObject = { id: string; name: string; created_at: string; auth_session_id_hash: string; mobile: boolean; sets_activity: boolean };

export type VoiceRoomObject = { lobby_id: string; creator_id: string | null; locked: boolean; guest_ids: Array<string>; moderated_fields: Array<string> };

export type VoiceRoomPatch = { name?: string; user_limit?: number; locked?: boolean; guest_ids?: Array<string | number> };

export type VoiceStateObject = { channel_id: string | null; user_id: string; session_id: string; deaf: boolean; mute: boolean; self_deaf: boolean; self_mute: boolean; self_stream: boolean; self_video: boolean; suppress: boolean; request_to_speak_timestamp: string | null; guild_id?: string | null; member?: MemberObject };

export type VoiceStatusPut = { status?: string | null };

export type VotersObject = { users: Array<UserObject> };

export type Wait = { message: string; code: 0 | 10002 | 10003 | 10004 | 10005 | 10006 | 10007 | 10008 | 10009 | 10011 | 10013 | 10014 | 10015 | 10026 | 10029 | 10031 | 10057 | 10060 | 10061 | 10062 | 10063 | 10065 | 10066 | 10067 | 10070 | 10097 | 10129 | 20001 | 20002 | 20013 | 20016 | 20024 | 30001 | 30002 | 30003 | 30004 | 30005 | 30007 | 30008 | 30010 | 30013 | 30016 | 30018 | 30019 | 30031 | 30032 | 30033 | 30034 | 30038 | 30039 | 30045 | 30047 | 30058 | 30060 | 40005 | 40006 | 40007 | 40011 | 40032 | 40033 | 40060 | 40061 | 40067 | 40069 | 50001 | 50002 | 50003 | 50004 | 50005 | 50006 | 50007 | 50008 | 50009 | 50013 | 50014 | 50020 | 50021 | 50024 | 50025 | 50026 | 50027 | 50028 | 50033 | 50034 | 50035 | 50041 | 50045 | 50055 | 50068 | 50074 | 50081 | 50083 | 50109 | 50142 | 50159 | 50160 | 50161 | 50162 | 50167 | 50168 | 50173 | 60001 | 60002 | 60003 | 60008 | 60011 | 80000 | 80002 | 80003 | 80004 | 80006 | 80007 | 90001 | 110000 | 130000 | 150006 | 160002 | 160004 | 160005 | 160006 | 160011 | 160014 | 180000 | 200000 | 200001 | 220001 | 220002 | 220003 | 350000 | 500000 | 520001 | 520003 | 520006 | 990001 | 990002 | 990003 | 990004 | 990005 | 990020 | 990021 | 990022 | 990050 | 990051 | 990052 | 990053 | 990101 | 990102 | 990201 | 990202 | 990203 | 990204 | 990205 | 990206 | 990207 | 990208 | 990401 | 990402 | 990403 | 990404 | 990601 | 990651 | 990652 | 990731 | 990732 | 990751 | 990752 | 990753 | 990760 | 990801 | 990802 | 990803 | 990804 | 990805 | 990901 | 991001 | 991011 | 991012 | 991013; retry_after: number; global: boolean };

export type WebhookCleanup = { seconds: number };

export type WebhookCleanupObject = { deleted: number };

export type WebhookCreate = { name: string; avatar?: string | null };

export type WebhookEdit = { content?: string | null; embeds?: Array<Embed> | null; allowed_mentions?: AllowedMentions | null; flags?: string | number | null; attachments?: Array<AttachmentRequest> | null; components?: Array<ActionRow | SectionComponent | TextDisplay | MediaGallery | FileDisplay | Separator | Collapsible | Container> | null; sticker_ids?: Array<string | number> | null; poll?: PollCreate | null };

export type WebhookExecute = { content?: string | null; embeds?: Array<Embed> | null; allowed_mentions?: AllowedMentions | null; flags?: string | number | null; attachments?: Array<AttachmentRequest> | null; components?: Array<ActionRow | SectionComponent | TextDisplay | MediaGallery | FileDisplay | Separator | Collapsible | Container> | null; sticker_ids?: Array<string | number> | null; poll?: PollCreate | null; username?: string | null; avatar_url?: string | null; tts?: boolean | null; thread_name?: string | null; applied_tags?: Array<string | number> | null };

export type WebhookObject = { id: string; type: number; guild_id: string; channel_id: string; name: string; avatar: string | null; application_id: string | null; user?: UserObject; token?: string; url?: string; last_used_at?: string | null; paused?: boolean; source_guild?: SourceGuildObject; source_channel?: SourceChannelObject; feed?: boolean };

export type WebhookPatch = { name?: string; avatar?: string | null; channel_id?: string | number | null };

export type WebhookProfilePatch = { name?: string; avatar?: string | null };

export type WelcomeChannelForm = { channel_id: string | number; description: string; emoji_id?: string | number | null; emoji_name?: string | null };

export type WelcomeChannelObject = { channel_id: string; description: string; emoji_id: string | null; emoji_name: string | null };

export type WelcomeScreenObject = { description: string | null; welcome_channels: Array<WelcomeChannelObject> };

export type WelcomeScreenPatch = { description?: string | null; welcome_channels?: Array<WelcomeChannelForm> | null; enabled?: boolean | null };

export type WidgetChannelObject = { id: string; name: string; position: number };

export type WidgetMemberObject = { id: string; username: string; status: string; avatar_url: string; discriminator: "0000"; avatar: null; channel_id?: string; deaf?: boolean; mute?: boolean; self_deaf?: boolean; self_mute?: boolean; suppress?: boolean };

export type WidgetObject = { id: string; name: string; instant_invite: string | null; channels: Array<WidgetChannelObject>; members: Array<WidgetMemberObject>; presence_count: number };

export type WidgetPatch = { enabled?: boolean | null; channel_id?: string | number | null };

export type WidgetSettingsObject = { enabled: boolean; channel_id: string | null };

export type EventName =
  | "APPEALS_UPDATE"
  | "APPLICATION_COMMAND_AUTOCOMPLETE_RESPONSE"
  | "APPLICATION_COMMAND_PERMISSIONS_UPDATE"
  | "ARCHIVE_CONSENT_UPDATE"
  | "AUTH_SESSION_CHANGE"
  | "AUTO_MODERATION_ACTION_EXECUTION"
  | "AUTO_MODERATION_RULE_CREATE"
  | "AUTO_MODERATION_RULE_DELETE"
  | "AUTO_MODERATION_RULE_UPDATE"
  | "CALL_CREATE"
  | "CALL_DELETE"
  | "CALL_UPDATE"
  | "CHANNEL_CREATE"
  | "CHANNEL_DELETE"
  | "CHANNEL_PINS_ACK"
  | "CHANNEL_PINS_UPDATE"
  | "CHANNEL_RECIPIENT_ADD"
  | "CHANNEL_RECIPIENT_REMOVE"
  | "CHANNEL_UPDATE"
  | "CLAIM_REQUESTS_UPDATE"
  | "DM_KEYS_UPDATE"
  | "GUEST_KNOCKS_UPDATE"
  | "GUILD_APPLICATION_COMMAND_INDEX_UPDATE"
  | "GUILD_AUDIT_LOG_ENTRY_CREATE"
  | "GUILD_BAN_ADD"
  | "GUILD_BAN_REMOVE"
  | "GUILD_DELETE"
  | "GUILD_EMOJIS_UPDATE"
  | "GUILD_INTEGRATIONS_UPDATE"
  | "GUILD_JOIN_REQUEST_CREATE"
  | "GUILD_JOIN_REQUEST_DELETE"
  | "GUILD_JOIN_REQUEST_UPDATE"
  | "GUILD_MEMBER_ADD"
  | "GUILD_MEMBER_REMOVE"
  | "GUILD_MEMBER_UPDATE"
  | "GUILD_ROLE_CREATE"
  | "GUILD_ROLE_DELETE"
  | "GUILD_ROLE_UPDATE"
  | "GUILD_SCHEDULED_EVENT_CREATE"
  | "GUILD_SCHEDULED_EVENT_DELETE"
  | "GUILD_SCHEDULED_EVENT_EXCEPTION_CREATE"
  | "GUILD_SCHEDULED_EVENT_EXCEPTION_DELETE"
  | "GUILD_SCHEDULED_EVENT_EXCEPTION_UPDATE"
  | "GUILD_SCHEDULED_EVENT_REMINDER"
  | "GUILD_SCHEDULED_EVENT_UPDATE"
  | "GUILD_SCHEDULED_EVENT_USER_ADD"
  | "GUILD_SCHEDULED_EVENT_USER_DECLINE"
  | "GUILD_SCHEDULED_EVENT_USER_REMOVE"
  | "GUILD_SOUNDBOARD_SOUND_CREATE"
  | "GUILD_SOUNDBOARD_SOUND_DELETE"
  | "GUILD_SOUNDBOARD_SOUND_UPDATE"
  | "GUILD_STICKERS_UPDATE"
  | "GUILD_UPDATE"
  | "INTEGRATION_CREATE"
  | "INTEGRATION_DELETE"
  | "INTEGRATION_UPDATE"
  | "INTERACTION_CREATE"
  | "INTERACTION_FAILURE"
  | "INTERACTION_MODAL_CREATE"
  | "INTERACTION_SUCCESS"
  | "INVITE_CREATE"
  | "INVITE_DELETE"
  | "MESSAGES_RESTORE"
  | "MESSAGE_ACK"
  | "MESSAGE_CREATE"
  | "MESSAGE_DELETE"
  | "MESSAGE_DELETE_BULK"
  | "MESSAGE_POLL_VOTE_ADD"
  | "MESSAGE_POLL_VOTE_REMOVE"
  | "MESSAGE_REACTION_ADD"
  | "MESSAGE_REACTION_REMOVE"
  | "MESSAGE_REACTION_REMOVE_ALL"
  | "MESSAGE_REACTION_REMOVE_EMOJI"
  | "MESSAGE_REMINDER_DUE"
  | "MESSAGE_UPDATE"
  | "NOTIFICATION_PREFERENCES_UPDATE"
  | "POST_SUMMARY_UPDATE"
  | "PRESENCE_UPDATE"
  | "RECENT_MENTION_DELETE"
  | "RECENT_MENTION_RESTORE"
  | "RELATIONSHIP_ADD"
  | "RELATIONSHIP_REMOVE"
  | "RELATIONSHIP_UPDATE"
  | "REPORTS_UPDATE"
  | "SAVED_MESSAGE_CREATE"
  | "SAVED_MESSAGE_DELETE"
  | "SCHEDULED_MESSAGE_DELETE"
  | "SCHEDULED_MESSAGE_REFUSED"
  | "SCHEDULED_MESSAGE_UPDATE"
  | "SECURITY_EVENT_CREATE"
  | "SERVER_ALERTS_UPDATE"
  | "SESSIONS_REPLACE"
  | "STAGE_INSTANCE_CREATE"
  | "STAGE_INSTANCE_DELETE"
  | "STAGE_INSTANCE_UPDATE"
  | "THREAD_CREATE"
  | "THREAD_DELETE"
  | "THREAD_LIST_SYNC"
  | "THREAD_MEMBERS_UPDATE"
  | "THREAD_MEMBER_UPDATE"
  | "THREAD_UPDATE"
  | "TYPING_START"
  | "USER_CASES_UPDATE"
  | "USER_CHARACTERS_UPDATE"
  | "USER_GIFS_UPDATE"
  | "USER_GUILD_SETTINGS_UPDATE"
  | "USER_NOTE_UPDATE"
  | "USER_SETTINGS_PROTO_UPDATE"
  | "USER_SETTINGS_UPDATE"
  | "USER_UPDATE"
  | "VOICE_CHANNEL_EFFECT_SEND"
  | "VOICE_CHANNEL_START_TIME_UPDATE"
  | "VOICE_CHANNEL_STATUS_UPDATE"
  | "VOICE_REMOTE_SIGNAL"
  | "VOICE_SERVER_UPDATE"
  | "VOICE_STATE_UPDATE"
  | "WEBHOOKS_UPDATE";

export const CHANNEL_SETTINGS = ["topic", "nsfw", "rate_limit_per_user", "bitrate", "user_limit", "rtc_region", "video_quality_mode", "voice_encryption", "creates_rooms", "default_auto_archive_duration", "default_thread_rate_limit_per_user", "link_previews", "default_sort_order", "default_forum_layout", "default_tag_setting", "questions"] as const;

export const GUILD_SETTINGS = ["verification_level", "default_message_notifications", "explicit_content_filter", "preferred_locale", "afk_timeout", "system_channel_flags", "premium_progress_bar_enabled", "issue_url"] as const;

export const ACCOUNT_DISABLED = 20013;
export const ALREADY_ACKNOWLEDGED = 40060;
export const ALREADY_CROSSPOSTED = 40033;
export const ALREADY_DONE = 990401;
export const BANNED = 40007;
export const BODY_TOO_LARGE = 40005;
export const BOTS_ASK_NOBODY = 80002;
export const BOTS_ONLY = 20002;
export const CALL_FULL = 990805;
export const CANNOT_DELETE_CHANNEL = 50074;
export const CANNOT_ENCRYPT = 991013;
export const CANNOT_MESSAGE_USER = 50007;
export const CANNOT_TIME_OUT = 50142;
export const CHANGE_ABANDONED = 990404;
export const CONSOLE_OFF = 990002;
export const EFFECT_OUTSIDE_VOICE = 50168;
export const EFFECT_WHILE_SILENCED = 50167;
export const EMPTY_MESSAGE = 50006;
export const ENCRYPTED_ONLY = 991011;
export const EVENT_FINISHED = 180000;
export const FEATURE_DISABLED = 40006;
export const FILE_TOO_LARGE = 50045;
export const FORWARD_OF_UNREADABLE = 160014;
export const FORWARD_WITH_MORE = 160011;
export const FRIENDS_ALREADY = 80007;
export const GIF_BAD_RESPONSE = 990205;
export const GIF_KEY_REJECTED = 990202;
export const GIF_PROVIDER_DOWN = 990204;
export const GIF_QUOTA_EXCEEDED = 990203;
export const GIF_SEARCH_DISABLED = 990201;
export const GIF_SEARCH_IS_DIRECT = 990208;
export const GUESTS_NOT_ALLOWED = 990802;
export const GUEST_LINK = 990803;
export const GUILD_CREATION_RESTRICTED = 990020;
export const HAS_TEMPLATE = 30031;
export const IMPORT_FILE_IN_USE = 990102;
export const INDEX_NOT_READY = 110000;
export const INVALID_ACCOUNT_TYPE = 50002;
export const INVALID_API_VERSION = 50041;
export const INVALID_FORM = 50035;
export const INVALID_GUILD = 50055;
export const INVALID_JSON = 50109;
export const INVALID_LINK = 50020;
export const INVALID_LOGIN_CODE = 990053;
export const INVALID_MESSAGE_TYPE = 50068;
export const INVALID_MFA_CODE = 60008;
export const INVALID_MFA_TICKET = 60011;
export const INVALID_OAUTH2_TOKEN = 50025;
export const INVALID_PAIRING_CODE = 990051;
export const INVALID_RECIPIENTS = 50033;
export const INVALID_ROLE = 50028;
export const INVALID_STICKER = 50081;
export const INVALID_TOKEN = 50014;
export const INVALID_WEBHOOK_TOKEN = 50027;
export const INVITES_PAUSED = 40069;
export const KEYS_CHANGED = 991001;
export const KEY_REUSED = 990403;
export const LAST_OPERATOR = 990005;
export const MAX_ACTIVE_THREADS = 160006;
export const MAX_ANIMATED_EMOJIS = 30018;
export const MAX_CHANNELS = 30013;
export const MAX_COMMANDS = 30032;
export const MAX_DAILY_COMMANDS = 30034;
export const MAX_EMOJIS = 30008;
export const MAX_FEEDS = 990901;
export const MAX_FRIENDS = 30002;
export const MAX_GUILDS = 30001;
export const MAX_GUILD_WEBHOOKS = 30058;
export const MAX_INVITES = 30016;
export const MAX_KNOCKS = 990804;
export const MAX_MEMBERS = 30019;
export const MAX_OVERWRITES = 30060;
export const MAX_PINNED_THREADS = 30047;
export const MAX_PINS = 30003;
export const MAX_REACTIONS = 30010;
export const MAX_RECIPIENTS = 30004;
export const MAX_ROLES = 30005;
export const MAX_SCHEDULED_EVENTS = 30038;
export const MAX_SOUNDS = 30045;
export const MAX_STICKERS = 30039;
export const MAX_THREAD_MEMBERS = 30033;
export const MAX_VOICE_ROOMS = 990601;
export const MAX_WEBHOOKS = 30007;
export const MESSAGES_CHANGING = 990753;
export const MESSAGE_BLOCKED = 200000;
export const MESSAGE_NOT_MOVABLE = 990751;
export const MESSAGE_TOO_OLD = 50034;
export const MFA_ENABLED_ALREADY = 60001;
export const MFA_NEEDED = 60003;
export const MFA_NOT_ENABLED = 60002;
export const MISSING_ACCESS = 50001;
export const MISSING_PERMISSIONS = 50013;
export const MISSING_SCOPE = 50026;
export const MOVE_NOT_CONFIRMED = 990752;
export const NOBODY_BANNED = 500000;
export const NOBODY_NAMED = 80004;
export const NOT_AN_OPERATOR = 990001;
export const NOT_A_FORUM = 220003;
export const NOT_A_POLL = 520006;
export const NOT_A_TEXT_CHANNEL = 50008;
export const NOT_ENCRYPTED = 991012;
export const NOT_FRIENDS = 80006;
export const NOT_IN_CONSOLE = 990004;
export const NOT_IN_DM = 50003;
export const NOT_IN_VOICE = 40032;
export const NOT_THE_AUTHOR = 50005;
export const NOT_WITH_ONESELF = 80003;
export const NO_FRIEND_REQUESTS = 80000;
export const NO_REPLY_WITHOUT_HISTORY = 160002;
export const NO_ROOM_FOR_UPLOAD = 990101;
export const NO_THREAD_NAME = 220001;
export const NO_VOICE_MESSAGES = 50173;
export const ONBOARDING_EMPTY = 350000;
export const OUTCOME_UNKNOWN = 990402;
export const OWNS_GUILDS = 40011;
export const PAGE_CHANGED = 990731;
export const PAGE_HAS_COAUTHORS = 990732;
export const POLL_EXPIRED = 520001;
export const POLL_STAYS = 520003;
export const PROOF_NEEDED = 990003;
export const REACTION_BLOCKED = 90001;
export const REGISTRATION_CLOSED = 20024;
export const ROLE_UNAVAILABLE = 990651;
export const ROLL_NOT_EDITABLE = 990760;
export const SLOWMODE = 20016;
export const SSO_GROUP_REQUIRED = 990022;
export const SSO_REQUIRED = 990021;
export const STAGE_OPEN = 150006;
export const STORAGE_FULL = 130000;
export const SYSTEM_MESSAGE = 50021;
export const TAG_NAMES_NOT_UNIQUE = 40061;
export const TAG_REQUIRED = 40067;
export const THREAD_ARCHIVED = 50083;
export const THREAD_EXISTS = 160004;
export const THREAD_LOCKED = 160005;
export const THREAD_NAME_AND_ID = 220002;
export const TITLE_BLOCKED = 200001;
export const TOO_MANY_FAVORITE_GIFS = 990207;
export const TOO_MANY_ROLE_MENUS = 990652;
export const TOO_MANY_VOICE_REMOTES = 990052;
export const UNKNOWN_APPLICATION = 10002;
export const UNKNOWN_APPLICATION_COMMAND = 10063;
export const UNKNOWN_BAN = 10026;
export const UNKNOWN_CHANNEL = 10003;
export const UNKNOWN_COMMAND_PERMISSIONS = 10066;
export const UNKNOWN_EMOJI = 10014;
export const UNKNOWN_ENTITLEMENT = 10029;
export const UNKNOWN_GIF = 990206;
export const UNKNOWN_GUILD = 10004;
export const UNKNOWN_GUILD_TEMPLATE = 10057;
export const UNKNOWN_INTEGRATION = 10005;
export const UNKNOWN_INTERACTION = 10062;
export const UNKNOWN_INVITE = 10006;
export const UNKNOWN_INVITE_TARGETS = 10129;
export const UNKNOWN_KNOCK = 990801;
export const UNKNOWN_LOBBY = 10031;
export const UNKNOWN_MEMBER = 10007;
export const UNKNOWN_MESSAGE = 10008;
export const UNKNOWN_OVERWRITE = 10009;
export const UNKNOWN_ROLE = 10011;
export const UNKNOWN_SCHEDULED_EVENT = 10070;
export const UNKNOWN_SOUND = 10097;
export const UNKNOWN_STAGE_INSTANCE = 10067;
export const UNKNOWN_STICKER = 10060;
export const UNKNOWN_STICKER_PACK = 10061;
export const UNKNOWN_USER = 10013;
export const UNKNOWN_VOICE_REMOTE = 990050;
export const UNKNOWN_VOICE_STATE = 10065;
export const UNKNOWN_WEBHOOK = 10015;
export const USERS_ONLY = 20001;
export const VERIFICATION_TOO_HIGH = 50009;
export const VOICE_MESSAGE_STAYS = 50162;
export const VOICE_MESSAGE_WITHOUT_DATA = 50161;
export const VOICE_MESSAGE_WITHOUT_SOUND = 50160;
export const VOICE_MESSAGE_WITH_MORE = 50159;
export const WIDGET_DISABLED = 50004;
export const WRONG_CHANNEL_TYPE = 50024;
