// The pages in the settings of a community, under their headings.
import type { Permission } from "../../core/guilds/permissions.ts";
import type { Id } from "../../core/api/types.ts";
import { settings } from "../../i18n/settings.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import type { IconName } from "../../ui/Icon.tsx";
import { deskPages } from "../moderation/pages.ts";

export interface PageLink {
  /** The end of the address: /settings/guild/ID/TAB. */
  tab: string;
  name: string;
  icon: IconName;
  /** The text on the page that a search found. */
  excerpt?: string;
  /** How many things on the page need attention, and the same in words for screen readers. */
  badge?: { count: number; words: string };
}

const { communityTabs: names, communityGroups: headings } = settings;

/** Return the pages that the person may open, by heading. Headings without a page are left out. */
export function guildPages(guildId: Id): [heading: string, pages: PageLink[]][] {
  const page = (tab: keyof typeof names, icon: IconName, needs?: Permission): PageLink[] => (!needs || mayIn(guildId, needs) ? [{ tab, name: names[tab], icon }] : []);
  const managed = (tab: keyof typeof names, icon: IconName) => page(tab, icon, "MANAGE_GUILD");
  const owned = (tab: keyof typeof names, icon: IconName) => (guilds[guildId]?.owner_id === myId() ? page(tab, icon) : []);
  const imported = guilds[guildId]?.features?.includes("IMPORTED") ? [...page("imported", "archive", "ADMINISTRATOR"), ...page("bridge", "chat", "ADMINISTRATOR")] : [];
  const groups: [string, PageLink[][]][] = [
    [headings.general, [page("overview", "home"), page("roles", "role"), managed("invites", "mail")]],
    [headings.expressions, [page("emoji", "smile"), page("stickers", "sticker"), page("soundboard", "note")]],
    [settings.moderation, [deskPages(guildId)]],
    [headings.newcomers, [imported, managed("rules", "rules"), managed("onboarding", "compass"), managed("welcome", "hand")]],
    [headings.apps, [managed("bots", "bot"), page("webhooks", "link", "MANAGE_WEBHOOKS")]],
    [headings.sharing, [managed("discovery", "globe"), managed("template", "copy"), managed("widget", "code")]],
    [headings.data, [page("retention", "clock", "ADMINISTRATOR"), owned("export", "download"), owned("transfer", "crown")]],
  ];
  return groups.flatMap(([heading, pages]) => (pages.flat().length ? [[heading, pages.flat()]] : []));
}
