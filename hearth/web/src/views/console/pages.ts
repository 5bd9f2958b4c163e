// The pages of the console. Each one is at /console/NAME, and is loaded when it is first shown.
import { type Component, lazy } from "solid-js";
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

  // People

  // Communities

  // Server

  { name: "log", group: "server", title: names.log, icon: "clock", view: lazy(() => import("./Log.tsx")) },
];
