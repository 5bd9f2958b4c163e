// Shortcuts as people read them.
import type { Command } from "../../../core/shell/keys.ts";
import { keyNames as text } from "../../../i18n/keyNames.ts";
import { shortcut } from "../../../store/shell/keys.ts";

const ARROWS: Record<string, string> = { arrowup: "↑", arrowdown: "↓", arrowleft: "←", arrowright: "→" };
const APPLE_KEYS: Record<string, string> = { ctrl: "⌘", alt: "⌥", shift: "⇧" };
const SYMBOLS = /Mac OS X/.test(navigator.userAgent) ? { ...ARROWS, ...APPLE_KEYS } : ARROWS;

/** Return the names of the keys of a shortcut: "ctrl k" is Ctrl and K. */
export const keyNames = (keys: string): string[] =>
  keys.split(" ").filter(Boolean).map((key) => SYMBOLS[key] ?? (text as Record<string, string>)[key] ?? key.toUpperCase());

/** "Ctrl K". */
export const keysFor = (command: Command): string => keyNames(shortcut(command)).join(" ");
