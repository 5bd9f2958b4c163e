// Opens the inbox and the friends page at one of their tabs.
import { setPanel } from "../../store/shell/place.ts";
import { createTabRequest } from "../../ui/pages/tabRequest.ts";
import { inMainWindow, lastPath, openPath } from "./keyboard/navigation.ts";

export type InboxTab = "mentions" | "unread" | "saved";
export type FriendsTab = "online" | "all" | "waiting" | "blocked";

export const inboxTabRequest = createTabRequest<InboxTab>();
export const friendsTabRequest = createTabRequest<FriendsTab>();

export function openInbox(tab: InboxTab): void {
  if (!inMainWindow()) openPath(lastPath());
  // The inbox focuses its first tab as it opens.
  inboxTabRequest.send(tab);
  setPanel("inbox");
}

export function openFriends(tab: FriendsTab): void {
  openPath("/channels/@me");
  friendsTabRequest.send(tab);
}
