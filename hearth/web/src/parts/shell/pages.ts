// The stack of pages. Back, the arrow, swipes, the focus, read marks and notifications all follow from it.
import { batch } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { parsePlace } from "../../core/guilds/channels/route.ts";
import { channels, isVoice } from "../../store/guilds/channels.ts";
import { guildList, guilds } from "../../store/guilds/guilds.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { isCatchingUp, setCatchingUp } from "../../store/notifications/catchUp.ts";
import { chatting, homeTab, isOnScreen, pane, panel, place, setChatting, setPane, setPanel } from "../../store/shell/place.ts";
import { isPageCovered } from "../../ui/cover.ts";
import { type Entry, UNVISITED, type ViewState } from "../../ui/history/entries.ts";
import { media, narrow, tight, touch } from "../../ui/media.ts";
import { findEarlier, goBackTo, insertBelow, navigate, path } from "../../ui/router.ts";

/** "main" is what the path shows in the main window, and "outside" is any other path, such as the settings. */
export type Page = "main" | "home" | "members" | "panel" | "catchUp" | "outside";

export const isMainPath = (at: string): boolean => /^\/(channels|discover|events|guest)(\/|$)/.test(at);
export const inMainWindow = (): boolean => isMainPath(path());
export const isAtHome = (): boolean => narrow() && pane() === "nav";

/** Up to this width, a panel lies over the messages (Shell.module.css). */
const hasFloatingPanels = media("(max-width: 960px)");

/** Return the open pages, from the bottom up. A list or panel that stands beside the messages belongs to "main". */
function stack(): Page[] {
  if (!inMainWindow()) return ["outside"];
  const pages: Page[] = ["main"];
  if (isAtHome()) pages.push("home");
  if (pane() === "members" && tight()) pages.push("members");
  if (panel() !== "none" && hasFloatingPanels()) pages.push("panel");
  if (isCatchingUp()) pages.push("catchUp");
  return pages;
}

export const topPage = (): Page => stack().at(-1) ?? "main";

/** Return whether a channel's messages are on the top page. A swipe that reveals them may still be canceled. */
export function isInView(channelId: Id): boolean {
  if (topPage() !== "main" || !isOnScreen(channelId) || isAgeGated(channelId)) return false;
  const channel = channels[channelId];
  return !channel || !isVoice(channel) || chatting();
}

/** Return whether a page, a dialog or a full-screen view hides the open conversation. */
export const isConversationCovered = (): boolean => topPage() !== "main" || isPageCovered();

/** Name what lies over the path's page, from the bottom up. Each name has a history entry of its own. */
export function coverName(): string {
  if (!inMainWindow()) return "";
  const pages = stack();
  const names: string[] = [];
  // On a phone, the inbox is one of the home screen's tabs.
  const isInboxTab = narrow() && panel() === "inbox";
  if (pages.includes("home")) {
    if (!isInboxTab) names.push(homeTab());
  } else if (narrow() && chatting() && !isInboxTab) names.push("chat");
  if (pages.includes("members")) names.push("members");
  // A tablet's Back button also closes a panel beside the messages.
  if (pages.includes("panel") || (panel() !== "none" && tight() && touch())) names.push(panel());
  if (pages.includes("catchUp")) names.push("catchUp");
  return names.join("/");
}

/** Close every page above "main". */
export function uncover(): void {
  batch(() => {
    setCatchingUp(false);
    setPane("none");
    if (hasFloatingPanels()) setPanel("none");
    if (narrow()) setChatting(false);
  });
}

/** Return the tab that lists the open page. */
export const parentTab = (): "dms" | "communities" => (place().guild === "@me" ? "dms" : "communities");

/** Return whether an entry shows the list that has a row for a path. */
export function lists(entry: Entry, page: string): boolean {
  const guild = entry.cover === "dms" ? "@me" : entry.cover === "communities" && entry.path.split("/")[2];
  return Boolean(guild) && page.split("/")[2] === guild;
}

/** Return the entry that the open page was opened from. Neither a jump within it nor a login form counts. */
export function origin(): Entry | undefined {
  const { channel } = place();
  const cover = coverName();
  const found = findEarlier((entry) => {
    if (!isMainPath(entry.path)) return /^\/(settings|console)(\/|$)/.test(entry.path);
    const isSamePage = channel ? parsePlace(entry.path, () => false).channel === channel : entry.path === path();
    return !isSamePage || (entry.cover ?? "") !== cover;
  });
  // In a window that was wide until now, the arrow would lead through every channel that the sidebar opened.
  return found?.view?.isNarrow === narrow() ? found : undefined;
}

/** Return whether the way back leads to the list that has the open page. */
export function leadsToList(): boolean {
  const entry = origin();
  return !entry || lists(entry, path());
}

const listView = (tab: "dms" | "communities"): ViewState => ({
  ...UNVISITED,
  isNarrow: true,
  pane: "nav",
  homeTab: tab,
  panel: "none",
  chatting: false,
  catchUp: false,
});

export const HOME_PATH = "/channels/@me";

/** Open Home. On a phone, its path alone shows Friends, which is right only while that page offers a first community. */
export function goHome(options: { replace?: boolean } = {}): void {
  navigate(HOME_PATH, { ...options, view: narrow() && guildList().length ? listView("dms") : undefined });
}

/** Put the list below a phone's page that has no origin, as after a link, so that Back stays in the app. */
export function ensureOrigin(): void {
  if (!narrow() || topPage() !== "main" || origin()) return;
  const tab = guilds[place().guild ?? ""] ? "communities" : "dms";
  insertBelow(tab, listView(tab));
}

/** Leave a phone's page for the one that it was opened from. */
export function goBack(): void {
  ensureOrigin();
  const entry = origin();
  if (entry) goBackTo(entry);
}
