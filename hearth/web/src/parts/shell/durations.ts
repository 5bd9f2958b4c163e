// Lengths of time in words, for menus.
import { dialogs } from "../../i18n/dialogs.ts";

const text = dialogs.channel;

const SLOW_S = [5, 10, 30, 60, 300, 3600];

/** Return the options of a menu for slow mode, with the `present` number of seconds among them. */
export function slowModes(present: number): [string, string][] {
  const all = [...new Set([...SLOW_S, present])].filter(Boolean).sort((a, b) => a - b);
  return [["0", text.off], ...all.map((each): [string, string] => [String(each), span(each)])];
}

/** Return a number of seconds in its largest whole unit: "5 minutes". */
export function span(seconds: number): string {
  if (seconds % 86_400 === 0) return text.days({ count: seconds / 86_400 });
  if (seconds % 3600 === 0) return text.hours({ count: seconds / 3600 });
  return seconds % 60 === 0 ? text.minutes({ count: seconds / 60 }) : text.seconds({ count: seconds });
}
