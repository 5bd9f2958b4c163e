// The catalogs behind each section of the community settings, so that a search finds a setting in every language.
import { automod } from "../../i18n/automod.ts";
import { bridge } from "../../i18n/bridge.ts";
import { cases } from "../../i18n/cases.ts";
import { community } from "../../i18n/community.ts";
import { communitySettings } from "../../i18n/communitySettings.ts";
import { desk } from "../../i18n/desk.ts";
import { outside } from "../../i18n/discovery.ts";
import { guildExport } from "../../i18n/guildExport.ts";
import { navigation } from "../../i18n/navigation.ts";
import { oauth } from "../../i18n/oauth.ts";
import { permissions } from "../../i18n/permissions.ts";
import { raids } from "../../i18n/raids.ts";
import { roleSettings } from "../../i18n/roleSettings.ts";
import { soundboard } from "../../i18n/soundboard.ts";
import { verification } from "../../i18n/verification.ts";
import { welcoming } from "../../i18n/welcoming.ts";
import type { GuildTab } from "../../parts/shell/settingsPages.ts";

const { keywords } = navigation;
const { requests, ...raidProtection } = raids;
const { emojiRolesHint, ...overview } = communitySettings;

export const GUILD_PAGE_TEXTS: Record<GuildTab, unknown> = {
  overview: [community.overview, community.defaults, verification, overview],
  roles: [community.roles, roleSettings, permissions.names],
  members: [desk.members, desk.act],
  invites: [community.invites, welcoming.vanity, keywords.vanity],
  emoji: [community.emoji, emojiRolesHint],
  stickers: community.stickers,
  soundboard: soundboard.page,
  requests,
  raids: raidProtection,
  reports: cases.reports,
  automod,
  bans: community.bans,
  appeals: cases.appeals,
  undo: keywords.undo,
  audit: keywords.audit,
  imported: keywords.imported,
  bridge: [bridge.intro, bridge.finishTitle],
  rules: welcoming.rules,
  onboarding: welcoming.onboarding,
  welcome: welcoming.greeting,
  bots: [oauth.bots, keywords.integrations],
  webhooks: keywords.integrations,
  discovery: outside.listing,
  template: outside.template,
  widget: outside.widget,
  retention: keywords.retention,
  export: guildExport,
  transfer: community.transfer,
};
