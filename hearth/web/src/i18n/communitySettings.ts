// A community's banner, language, inactive channel and moderation settings.
import { texts } from "./index.ts";

export const communitySettings = texts("communitySettings", {
  display: "Display",
  banner: "Change banner",
  bannerHint: "The banner appears above the channel list.",
  language: "Primary language",
  languageHint: "Used by bots and, where translated, for alerts and the widget.",
  voice: "Voice",
  afkChannel: "Inactive channel",
  afkChannelHint: "Members who are idle (AFK) in a voice channel are moved here.",
  afkTimeout: "Inactive timeout",
  moderation: "Safety",
  rulesChannel: "Rules channel",
  rulesChannelHint: "Gets its own icon in the channel list.",
  updatesChannel: "Community updates channel",
  updatesChannelHint: "Receives raid alerts if no alerts channel is set.",
  protect: "Protect these two channels from deletion",
  protectHint: "Administrators can turn this on once both are set. Turning it off clears both settings.",
  emojiRoles: "Who can use {name}",
  emojiRolesHint: "If no role is selected, everyone can use this emoji.",
  adminPrune: "Only administrators can prune members",
  adminPruneHint: "Only the owner can change this.",
  mfa: "Require 2FA for moderator actions",
  mfaHint: "Only the owner can change this, and needs two-factor authentication to do so.",
});
