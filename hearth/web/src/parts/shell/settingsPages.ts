// The pages of the user and community settings, and who sees them. It imports no page, so that any list can use it.
import type { Id } from "../../core/api/types.ts";
import type { Permission } from "../../core/guilds/permissions.ts";
import { navigation } from "../../i18n/navigation.ts";
import { settings } from "../../i18n/settings.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import type { IconName } from "../../ui/Icon.tsx";
import { MODERATORS } from "../moderation/members/rights.ts";

export interface PageLink {
  /** The end of the address, as in /settings/TAB or /settings/guild/ID/TAB. */
  tab: string;
  name: string;
  icon: IconName;
  /** The page's tabs, if it has several. Each has an address of its own, and the page opens on the first. */
  sections?: PageLink[];
  /** The text on the page that a search found. */
  excerpt?: string;
  /** How many things on the page need attention, and the same in words for screen readers. */
  badge?: { count: number; words: string };
}

export type PageGroup = [heading: string, pages: PageLink[]];
export type UserTab = keyof typeof settings.tabs;
export type GuildTab = keyof typeof settings.communityTabs;

const userPage = (tab: UserTab, icon: IconName): PageLink => ({ tab, name: settings.tabs[tab], icon });

export const USER_PAGES: PageGroup[] = [
  [
    navigation.groups.user,
    [
      userPage("profile", "pencil"),
      userPage("characters", "people"),
      userPage("account", "user"),
      userPage("privacy", "lock"),
      userPage("security", "key"),
      userPage("sessions", "device"),
      userPage("authorized", "check"),
      userPage("cases", "scales"),
    ],
  ],
  [
    navigation.groups.app,
    [
      userPage("appearance", "palette"),
      userPage("notifications", "bell"),
      userPage("keys", "keyboard"),
      userPage("voice", "mic"),
    ],
  ],
  [navigation.groups.developer, [userPage("applications", "code")]],
];

type Access = (guildId: Id) => boolean;

function anyOf(...permissions: Permission[]): Access {
  return (guildId) => permissions.some((permission) => mayIn(guildId, permission));
}

const everyone: Access = () => true;
const managers = anyOf("MANAGE_GUILD");
const owner: Access = (guildId) => guilds[guildId]?.owner_id === myId();
const importers: Access = (guildId) =>
  Boolean(guilds[guildId]?.features?.includes("IMPORTED")) && mayIn(guildId, "ADMINISTRATOR");

/** The server checks each permission again. Notices and bookmarks link to these keys, so they must not change. */
const SECTIONS: Record<GuildTab, [icon: IconName, access: Access]> = {
  overview: ["home", everyone],
  members: ["people", anyOf(...MODERATORS)],
  requests: ["userCheck", anyOf("KICK_MEMBERS")],
  imported: ["archive", importers],
  roles: ["role", everyone],
  invites: ["mail", managers],
  rules: ["rules", managers],
  onboarding: ["compass", managers],
  welcome: ["hand", managers],
  emoji: ["smile", everyone],
  stickers: ["sticker", everyone],
  soundboard: ["note", everyone],
  reports: ["flag", anyOf("MODERATE_MEMBERS")],
  automod: ["shield", managers],
  raids: ["warning", anyOf("KICK_MEMBERS", "MANAGE_GUILD")],
  bans: ["ban", anyOf("BAN_MEMBERS")],
  appeals: ["scales", anyOf("BAN_MEMBERS")],
  undo: ["restore", anyOf(...MODERATORS, "MANAGE_CHANNELS", "MANAGE_THREADS", "VIEW_AUDIT_LOG")],
  audit: ["log", anyOf("VIEW_AUDIT_LOG")],
  automations: ["bolt", managers],
  bots: ["bot", managers],
  webhooks: ["link", anyOf("MANAGE_WEBHOOKS")],
  bridge: ["chat", importers],
  discovery: ["globe", managers],
  template: ["copy", managers],
  widget: ["code", managers],
  retention: ["clock", anyOf("ADMINISTRATOR")],
  export: ["download", owner],
  transfer: ["crown", owner],
};

const { communityTabs: names, communityGroups: groups } = settings;

/** A page is one section, or a name with several. */
type Page = GuildTab | { name: string; tabs: GuildTab[] };

const GUILD_PAGES: [heading: string, pages: Page[]][] = [
  ["", ["overview"]],
  [
    groups.people,
    [
      { name: names.members, tabs: ["members", "requests", "imported"] },
      "roles",
      "invites",
      { name: names.onboarding, tabs: ["rules", "onboarding", "welcome"] },
    ],
  ],
  [groups.expressions, ["emoji", "stickers", "soundboard"]],
  [settings.moderation, ["reports", "automod", "raids", { name: names.bans, tabs: ["bans", "appeals"] }, "undo", "audit"]],
  [
    groups.advanced,
    [
      { name: groups.integrations, tabs: ["automations", "bots", "webhooks", "bridge"] },
      { name: groups.sharing, tabs: ["discovery", "template", "widget"] },
      { name: groups.data, tabs: ["retention", "export", "transfer"] },
    ],
  ],
];

/** Return the pages that the user may open, by heading. A page with one such section takes that section's name. */
export function guildPages(guildId: Id): PageGroup[] {
  const section = (tab: GuildTab): PageLink[] => {
    const [icon, access] = SECTIONS[tab];
    return access(guildId) ? [{ tab, name: names[tab], icon }] : [];
  };
  const link = (page: Page): PageLink[] => {
    if (typeof page === "string") return section(page);
    const sections = page.tabs.flatMap(section);
    const [first, second] = sections;
    return first && second ? [{ ...first, name: page.name, sections }] : sections;
  };
  return GUILD_PAGES.map(([heading, pages]): PageGroup => [heading, pages.flatMap(link)]).filter(([, pages]) => pages.length);
}

/** Return the page that shows a section. */
export function pageOf(pageGroups: PageGroup[], tab: string): PageLink | undefined {
  return pageGroups
    .flatMap(([, pages]) => pages)
    .find((page) => (page.sections ?? [page]).some((section) => section.tab === tab));
}

export interface SettingsSection {
  name: string;
  icon: IconName;
  tab: string;
  path: string;
  /** The name of the page, if the section shares it with others. */
  page?: string;
}

/** Return every section that the user may open in a community's settings, or without an ID in their own. */
export function settingsSections(guildId?: Id): SettingsSection[] {
  const base = guildId ? `/settings/guild/${guildId}` : "/settings";
  const pages = (guildId ? guildPages(guildId) : USER_PAGES).flatMap(([, list]) => list);
  return pages.flatMap((page) =>
    (page.sections ?? [page]).map(({ tab, name, icon }) => ({
      name,
      icon,
      tab,
      path: `${base}/${tab}`,
      page: page.sections && page.name,
    })),
  );
}
