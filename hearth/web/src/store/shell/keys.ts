// The keyboard shortcuts that a person chose on this device.
import { type Chosen, type Command, DEFAULTS, keysOf } from "../../core/shell/keys.ts";
import { remembered } from "./kept.ts";

const [chosen, keep] = remembered<Chosen>("keys", {});
export { chosen as chosenKeys };

/** Return the keys of a command, or an empty text. */
export const shortcut = (command: Command): string => keysOf(command, chosen());

/** Give a command other keys. An empty text removes them, and undefined restores the first ones. */
export function setShortcut(command: Command, keys: string | undefined): void {
  const next = { ...chosen(), [command]: keys };
  if (keys === undefined || keys === DEFAULTS[command]) delete next[command];
  keep(next);
}

export const resetShortcuts = (): void => keep({});
