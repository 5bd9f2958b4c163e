// Validates custom keyboard shortcuts.
import { MESSAGE, DEFAULTS, type Command, GROUPS, FIXED, type Chosen, keysOf } from "./keys.ts";

const groupOf = (command: Command) => (command in MESSAGE ? "message" : "everywhere");

/** Keys that browsers and systems never give to a page, and those of text fields. */
const KEPT = new Set(
  "ctrl w,ctrl t,ctrl n,ctrl q,ctrl shift w,ctrl shift t,ctrl shift n,ctrl tab,ctrl shift tab,alt f4,alt tab,f5,f11,f12,ctrl r,ctrl a,ctrl c,ctrl v,ctrl x,ctrl y,ctrl z,ctrl shift z,ctrl shift v".split(
    ",",
  ),
);

export type Problem = { why: "kept" | "plain" | "single" } | { why: "taken"; by: Command };

/** Return what speaks against these keys for a command, or null. */
export function problemOf(command: Command, keys: string, chosen: Chosen): Problem | null {
  const parts = keys.split(" ");
  const key = parts.at(-1) as string;
  if (KEPT.has(keys)) return { why: "kept" };
  if (groupOf(command) === "message") {
    if (parts.length > 1 || /^(enter|escape|tab|space|contextmenu|arrow\w+|f\d+)$/.test(key)) return { why: "single" };
  } else {
    if (
      Object.entries(FIXED).some(
        ([name, own]) => name !== "link" && name !== "decline" && own === keys && keys !== DEFAULTS[command],
      ) ||
      /^ctrl shift arrow(up|down)$/.test(keys)
    )
      return { why: "kept" };
    if (!parts.includes("ctrl") && !parts.includes("alt") && !/^(escape|f\d+)$/.test(key)) return { why: "plain" };
  }
  const by = GROUPS[groupOf(command)].find((one) => one !== command && keysOf(one, chosen) === keys);
  return by ? { why: "taken", by } : null;
}
