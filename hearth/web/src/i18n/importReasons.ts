// The reasons why an import leaves something out or stops.
//
// Replies carry the English sentences from hearth/core/imports/reasons.py, so this catalogue has only the keys
// that a translation can fill. A reason without a translation shows the server's sentence.
import { texts } from "./index.ts";

const KEYS = `
  address_refused application_refused author_stays_out automations_paused bans_unreadable bot_not_in_community
  bot_settings_left_out
  bridge_dropped bridge_held bridge_incomplete bridge_rejected bridge_undeleted bridge_unreadable bridge_waiting
  channel_denials channel_gone channel_hidden channel_spoiler channel_type_unknown channel_unreadable
  channel_without_category channels_maybe_hidden command_permissions_left_out community_deleted community_not_chosen
  components_invalid content_intent_missing data_unconfirmed dce_channel_missing dce_emojis_not_saved
  dce_files_not_saved dce_mentions_plain dce_messages_empty dce_permissions_missing dce_restrictions_missing
  dce_threads_missing direct_messages_left_out direct_refused disk_full download_failed download_gone download_refused
  embed_unfit export_changed export_has_no_channels export_has_other_community export_has_too_many_files
  export_is_data_package export_is_direct_messages export_is_slackdump export_kind_unknown export_lacks_community
  export_line_unreadable export_missing export_not_json export_omissions export_on_other_node export_out_of_order
  export_outside_folder export_packed_otherwise export_part_missing export_settings export_too_new
  export_unreadable export_without_community expression_unavailable fault feed_left_out file_damaged
  file_not_in_export
  file_not_in_source file_not_plain file_too_large file_type_refused file_unreadable files_not_read guild_id_taken
  id_invalid id_repeated id_taken json_encoding_guessed json_items_damaged json_torn json_unknown link_expires
  login_refused member_restrictions members_intent_missing message_cut message_empty message_from_future
  message_id_taken message_invalid message_parts_left_out message_strange message_type_unknown other_community
  owner_deleted pages_missing permission_unknown picture_unusable poll_invalid post_refused private_threads_unreadable
  profile_picture_lost rate_limited reaction_unfit reactions_without_user reactors_unreadable reader_ended
  reply_elsewhere restriction_unsupported retention_of_channel retention_of_community retention_of_server role_of_bot
  sensitive_media settings_left_out slack_before_2015 slack_custom_emojis slack_file_refused slack_files_hidden
  slack_folder_unknown slack_links_expired slack_messages_empty slack_notices_left_out slack_roles_left_out
  slack_unreachable slack_versions_left_out source_blocked source_moved source_strange source_unknown source_unreachable
  sticker_as_name storage_limit text_cut thread_members_unreadable thread_without_channel threads_unreadable
  token_malformed token_missing token_of_person token_refused too_many_active_threads too_many_channels
  too_many_expressions too_many_files too_many_pins too_many_roles too_many_tags two_factor_required votes_without_voter
  zip_encrypted zip_method_unknown zip_too_dense zip_torn
`;

export const importReasons = texts(
  "importReasons",
  Object.fromEntries(
    KEYS.trim()
      .split(/\s+/)
      .map((key) => [key, ""]),
  ),
);
