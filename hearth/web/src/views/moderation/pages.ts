// The pages under "Moderation" in the settings of a community. They are lazy, because a user's own settings import this list too.
import { type Component } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import type { Permission } from "../../core/guilds/permissions.ts";
import type { Id } from "../../core/api/types.ts";
import { settings } from "../../i18n/settings.ts";
import { MODERATORS } from "../../parts/moderation/members/rights.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import type { IconName } from "../../ui/Icon.tsx";

export interface DeskPage {
  /** The end of the address: /settings/guild/ID/TAB. */
  tab: string;
  name: string;
  icon: IconName;
  /** People with any of these permissions see the page. */
  needs: Permission[];
  Page: Component<{ guildId: Id }>;
}

const names = settings.communityTabs;

const PAGES: DeskPage[] = [
  { tab: "members", name: names.members, icon: "people", needs: MODERATORS, Page: lazy(() => import("./Members.tsx")) },
  { tab: "requests", name: names.requests, icon: "userCheck", needs: ["KICK_MEMBERS"], Page: lazy(() => import("./JoinRequests.tsx")) },
  { tab: "raids", name: names.raids, icon: "warning", needs: ["KICK_MEMBERS", "MANAGE_GUILD"], Page: lazy(() => import("./Raids.tsx")) },
  { tab: "reports", name: names.reports, icon: "flag", needs: ["MODERATE_MEMBERS"], Page: lazy(() => import("./Reports.tsx")) },
  { tab: "automod", name: names.automod, icon: "shield", needs: ["MANAGE_GUILD"], Page: lazy(() => import("./Automod.tsx")) },
  { tab: "bans", name: names.bans, icon: "ban", needs: ["BAN_MEMBERS"], Page: lazy(() => import("./Bans.tsx")) },
  { tab: "appeals", name: names.appeals, icon: "scales", needs: ["BAN_MEMBERS"], Page: lazy(() => import("./Appeals.tsx")) },
  { tab: "undo", name: names.undo, icon: "restore", needs: [...MODERATORS, "MANAGE_CHANNELS", "MANAGE_THREADS", "VIEW_AUDIT_LOG"], Page: lazy(() => import("./Undo.tsx")) },
  { tab: "audit", name: names.audit, icon: "log", needs: ["VIEW_AUDIT_LOG"], Page: lazy(() => import("./AuditLog.tsx")) },
];

/** Return the pages that the person may open. */
export const deskPages = (guildId: Id): DeskPage[] => PAGES.filter((page) => page.needs.some((one) => mayIn(guildId, one)));

/** Return the page of an address. The server refuses its data to people without the permission. */
export const deskPage = (tab: string): DeskPage | undefined => PAGES.find((page) => page.tab === tab);
