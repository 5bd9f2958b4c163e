// Joins the labels that the settings pages list with their English texts, so that a search loads no page and no catalog.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Plugin } from "vite";
import { channelLabels } from "./src/parts/guilds/channels/labels.ts";
import { notificationsLabels } from "./src/parts/notifications/settings/labels.ts";
import { consoleLabels } from "./src/views/console/labels.ts";
import { guildLabels } from "./src/views/guilds/labels.ts";
import { userLabels } from "./src/views/settings/labels.ts";

const MODULE = "virtual:settings";

/**
 * The keys of a page's texts, by their common prefix: `{ "settings.appearance": "accent theme(light dark)" }`.
 *
 * - A group stands for all its texts, and `name` brings its `nameHint` along.
 * - Parentheses hold a control's options and other hints. They can also be whole keys.
 * - Sentences and keys with "hint" in them are hints, which rank lower. `~name` marks any other hint.
 */
type PageLabels = Record<string, string>;

const AREAS: Record<string, Record<string, PageLabels>> = {
  user: userLabels,
  guild: guildLabels,
  console: consoleLabels,
  channel: channelLabels,
  notifications: notificationsLabels,
};

type Text = [key: string, english: string];

/** See `src/parts/shell/virtual.d.ts`. */
interface Entry {
  text: Text;
  of?: Text;
  isHint?: boolean;
}

/** Return the entries by page, and the listed keys that have no text. */
export function buildIndex(): { pages: Record<string, Entry[]>; unknown: string[] } {
  const catalog: object = JSON.parse(readFileSync(join(import.meta.dirname, "src/i18n/languages/en.json"), "utf8"));
  // A text with gaps, such as "Delete {name}", describes an item and not a setting.
  const texts = Object.entries(catalog).filter((text): text is Text => typeof text[1] === "string" && !text[1].includes("{"));
  const byArea = Map.groupBy(texts, ([key]) => key.split(".")[0]);
  const textsOf = (group: string) => byArea.get(group.split(".")[0])?.filter(([key]) => `${key}.`.startsWith(`${group}.`)) ?? [];
  const unknown: string[] = [];

  function resolve(prefix: string, name: string, of?: Text): Entry[] {
    const key = name.replace("~", "");
    const own = textsOf(`${prefix}.${key}`);
    const found = own.length || !of ? own : textsOf(key);
    if (!found.length) unknown.push(`${prefix}.${key}`);
    return found.map((text) => ({ text, of, isHint: key !== name || /hint/i.test(text[0]) || text[1].endsWith(".") || undefined }));
  }

  function entriesOf(labels: PageLabels): Entry[] {
    const entries = Object.entries(labels).flatMap(([prefix, list]) =>
      [...list.matchAll(/([^\s(]+)(?:\(([^)]*)\))?/g)].flatMap(([, name = "", options]) => {
        const controls = resolve(prefix, name);
        return [...controls, ...(options?.split(/\s+/) ?? []).flatMap((option) => resolve(prefix, option, controls[0]?.text))];
      }),
    );
    const byKey = new Map(entries.map((entry) => [entry.text[0], entry]));
    for (const { text: of } of entries) {
      const hintKey = of[0].endsWith(".label") ? of[0].replace(/label$/, "hint") : `${of[0]}Hint`;
      for (const text of textsOf(hintKey)) byKey.set(text[0], { text, of, isHint: true });
    }
    return [...byKey.values()];
  }

  const pages = Object.entries(AREAS).flatMap(([area, tabs]) =>
    Object.entries(tabs).map(([tab, labels]) => [`${area}/${tab}`, entriesOf(labels)] as const),
  );
  return { pages: Object.fromEntries(pages), unknown };
}

/** Provide the index as a module. */
export function settingsIndex(): Plugin {
  return {
    name: "settings-index",
    resolveId: { filter: { id: new RegExp(`^${MODULE}$`) }, handler: () => `\0${MODULE}` },
    load: {
      filter: { id: new RegExp(`^\0${MODULE}$`) },
      handler: () => `export const { pages, unknown } = JSON.parse(${JSON.stringify(JSON.stringify(buildIndex()))});`,
    },
  };
}
