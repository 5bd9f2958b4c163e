// The keys of commands on messages.
import { commandOf, DEFAULTS } from "../../core/shell/keys.ts";
import { chosenKeys } from "../../store/shell/keys.ts";

/**
 * Return the key that a command has at first, for the keys that the person chose.
 *
 * If a command got other keys, its first one returns an empty text. Keys without a command stay as they are.
 */
export function messageKey(event: KeyboardEvent): string {
  const plain = { key: event.key, code: event.code, ctrlKey: false, metaKey: false, altKey: false, shiftKey: false };
  const command = commandOf(plain, "message", chosenKeys());
  if (command) return DEFAULTS[command];
  return commandOf(plain, "message", {}) ? "" : event.key.toLowerCase();
}
