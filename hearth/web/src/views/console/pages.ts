// The pages of the console. Each one is at /console/NAME, and is loaded when it is first shown.
import { type Component } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { consoleFrame as text } from "../../i18n/console.ts";
import type { IconName } from "../../ui/Icon.tsx";

export const GROUPS = ["start", "people", "communities", "server"] as const;

export interface ConsolePage {
  name: string;
  group: (typeof GROUPS)[number];
  title: string;
  icon: IconName;
  /** `rest` has the parts of the path behind the page's name. */
  view: Component<{ rest: string[] }>;
}

const { names } = text;

/** The first page opens at /console. */
export const PAGES: ConsolePage[] = [
  // Start
  { name: "overview", group: "start", title: names.overview, icon: "signal", view: lazy(() => import("./server/Overview.tsx")) },

  // People
  { name: "people", group: "people", title: names.people, icon: "people", view: lazy(() => import("./People.tsx")) },
  { name: "bots", group: "people", title: names.bots, icon: "bot", view: lazy(() => import("./People.tsx").then((file) => ({ default: file.Bots }))) },
  { name: "invites", group: "people", title: names.invites, icon: "userAdd", view: lazy(() => import("./Invites.tsx")) },
  { name: "reports", group: "people", title: names.reports, icon: "flag", view: lazy(() => import("./Reports.tsx")) },

  // Communities
  { name: "communities", group: "communities", title: names.communities, icon: "home", view: lazy(() => import("./Communities.tsx")) },
  { name: "imports", group: "communities", title: names.imports, icon: "download", view: lazy(() => import("../imports/Imports.tsx")) },
  { name: "storage", group: "communities", title: names.storage, icon: "folder", view: lazy(() => import("./Storage.tsx")) },

  // Server
  { name: "settings", group: "server", title: names.settings, icon: "gear", view: lazy(() => import("./server/Settings.tsx")) },
  { name: "retention", group: "server", title: names.retention, icon: "clock", view: lazy(() => import("./server/Retention.tsx")) },
  { name: "mail", group: "server", title: names.mail, icon: "mail", view: lazy(() => import("./server/Mail.tsx")) },
  { name: "backups", group: "server", title: names.backups, icon: "archive", view: lazy(() => import("./server/Backups.tsx")) },
  { name: "certificate", group: "server", title: names.certificate, icon: "lock", view: lazy(() => import("./server/Certificate.tsx")) },
  { name: "updates", group: "server", title: names.updates, icon: "up", view: lazy(() => import("./server/Updates.tsx")) },
  { name: "voice", group: "server", title: names.voice, icon: "volume", view: lazy(() => import("./server/Voice.tsx")) },
  { name: "checks", group: "server", title: names.checks, icon: "check", view: lazy(() => import("./server/Checks.tsx")) },

  { name: "log", group: "server", title: names.log, icon: "log", view: lazy(() => import("./Log.tsx")) },
];
