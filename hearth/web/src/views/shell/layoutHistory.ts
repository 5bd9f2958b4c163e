// Saves the main window's panes and panels with each history entry.
import { createComputed, createEffect, on } from "solid-js";
import { returnToSpots, visibleSpots } from "../../parts/messages/timeline/spots.ts";
import { inMainWindow } from "../../parts/shell/keyboard/navigation.ts";
import * as layout from "../../store/shell/place.ts";
import { session } from "../../store/users/session.ts";
import { claimEntries, type Entry, forgetEntries, keepInEntry } from "../../ui/history/entries.ts";
import { narrow, tight, touch } from "../../ui/media.ts";
import { beginTransition, trackCover } from "../../ui/router.ts";
import { isAtHome } from "../../parts/shell/home.ts";

function coverName(): string {
  if (!tight() || !inMainWindow()) return "";
  if (narrow() && layout.panel() === "inbox") return "inbox";
  const pane = layout.pane() === "nav" ? layout.homeTab() : layout.pane();
  const panel = narrow() || touch() ? layout.panel() : "none";
  return [pane, panel].filter((name) => name !== "none").join("/");
}

function closeCover(): void {
  layout.setPane("none");
  if (narrow()) layout.setPanel("none");
}

function lists({ cover, path }: Entry, page: string): boolean {
  const guild = cover === "dms" ? "@me" : cover === "communities" && path.split("/")[2];
  return Boolean(guild) && page.split("/")[2] === guild;
}

export function keepLayoutInHistory(): void {
  keepInEntry("pane", layout.pane, layout.setPane);
  keepInEntry("panel", layout.panel, layout.setPanel);
  keepInEntry("homeTab", layout.homeTab, layout.setHomeTab);
  keepInEntry("chatting", layout.chatting, layout.setChatting);
  keepInEntry("timelines", () => (isAtHome() ? {} : visibleSpots()), returnToSpots);
  trackCover({ name: coverName, close: closeCover, hidesPage: narrow, lists });
  layout.beforeLayoutChange.add(beginTransition);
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
