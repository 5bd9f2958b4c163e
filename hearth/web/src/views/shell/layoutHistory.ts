// Connects the stack of pages to the history, the store and the focus.
import { createComputed, createEffect, on } from "solid-js";
import { returnToSpots, visibleSpots } from "../../parts/messages/timeline/spots.ts";
import { focusTopPage } from "../../parts/shell/keyboard/focus.ts";
import { coverName, isAtHome, lists, topPage, uncover } from "../../parts/shell/pages.ts";
import { isCatchingUp, setCatchingUp } from "../../store/notifications/catchUp.ts";
import * as layout from "../../store/shell/place.ts";
import { session } from "../../store/users/session.ts";
import { claimEntries, forgetEntries, keepInEntry } from "../../ui/history/entries.ts";
import { narrow } from "../../ui/media.ts";
import { beginTransition, trackCover } from "../../ui/router.ts";

export function keepLayoutInHistory(): void {
  keepInEntry("isNarrow", narrow, () => {});
  keepInEntry("pane", layout.pane, layout.setPane);
  keepInEntry("panel", layout.panel, layout.setPanel);
  keepInEntry("homeTab", layout.homeTab, layout.setHomeTab);
  keepInEntry("chatting", layout.chatting, layout.setChatting);
  keepInEntry("catchUp", isCatchingUp, setCatchingUp);
  keepInEntry("timelines", () => (isAtHome() ? {} : visibleSpots()), returnToSpots);
  trackCover({ name: coverName, close: uncover, hidesPage: narrow, lists });
  layout.beforeLayoutChange.add(beginTransition);
  createComputed(() => layout.setCovered(topPage() !== "main"));
  focusTopPage();
  createComputed(() => session.me && claimEntries(session.me.id));
  // A page starts logged out, until it has read its token.
  createEffect(
    on(
      () => session.phase,
      (phase) => phase === "out" && forgetEntries(),
      { defer: true },
    ),
  );
}
