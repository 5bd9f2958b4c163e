// The pages of the console. Each one is at /console/NAME.
import { type Component } from "solid-js";
import { consoleFrame as text } from "../../i18n/console.ts";
import type { IconName } from "../../ui/Icon.tsx";
import People, { Bots } from "./People.tsx";
import Overview from "./server/Overview.tsx";
import Invites from "./Invites.tsx";
import Reports from "./Reports.tsx";
import Communities from "./Communities.tsx";
import Imports from "../imports/Imports.tsx";
import Storage from "./Storage.tsx";
import Settings from "./server/Settings.tsx";
import Retention from "./server/Retention.tsx";
import Mail from "./server/Mail.tsx";
import Backups from "./server/Backups.tsx";
import Certificate from "./server/Certificate.tsx";
import Updates from "./server/Updates.tsx";
import Voice from "./server/Voice.tsx";
import Checks from "./server/Checks.tsx";
import Log from "./Log.tsx";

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
  { name: "overview", group: "start", title: names.overview, icon: "signal", view: Overview },

  // People
  { name: "people", group: "people", title: names.people, icon: "people", view: People },
  { name: "bots", group: "people", title: names.bots, icon: "bot", view: Bots },
  { name: "invites", group: "people", title: names.invites, icon: "userAdd", view: Invites },
  { name: "reports", group: "people", title: names.reports, icon: "flag", view: Reports },

  // Communities
  { name: "communities", group: "communities", title: names.communities, icon: "home", view: Communities },
  { name: "imports", group: "communities", title: names.imports, icon: "download", view: Imports },
  { name: "storage", group: "communities", title: names.storage, icon: "folder", view: Storage },

  // Server
  { name: "settings", group: "server", title: names.settings, icon: "gear", view: Settings },
  { name: "retention", group: "server", title: names.retention, icon: "clock", view: Retention },
  { name: "mail", group: "server", title: names.mail, icon: "mail", view: Mail },
  { name: "backups", group: "server", title: names.backups, icon: "archive", view: Backups },
  { name: "certificate", group: "server", title: names.certificate, icon: "lock", view: Certificate },
  { name: "updates", group: "server", title: names.updates, icon: "up", view: Updates },
  { name: "voice", group: "server", title: names.voice, icon: "volume", view: Voice },
  { name: "checks", group: "server", title: names.checks, icon: "check", view: Checks },

  { name: "log", group: "server", title: names.log, icon: "log", view: Log },
];
