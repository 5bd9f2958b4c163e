// The keys for catching up. None is a letter, so that typing a reply can never skip a conversation.
import { pressed } from "../../../core/shell/keys.ts";
import { reachedByKey } from "../../../ui/reached.ts";

export type Command = "read" | "skip" | "undo" | "continue" | "messages";

const COMMANDS: Record<string, Command> = { arrowright: "read", arrowleft: "skip", "ctrl z": "undo", arrowup: "messages" };

/** Return the command of a key, unless the focused element needs the key itself. */
export function commandFor(event: KeyboardEvent): Command | undefined {
  const target = event.target as Element;
  const command = event.key === " " && !event.shiftKey ? "continue" : COMMANDS[pressed(event)];
  if (target instanceof HTMLTextAreaElement && target.matches("[data-composer]")) {
    return !target.value && (command === "read" || command === "skip") ? command : undefined;
  }
  if (target.matches("input, textarea, select, video, audio, [role=slider]")) return undefined;
  if (!reachedByKey() || command === "undo") return command;
  // Space presses a button, and the arrows move within a message.
  return target.closest(command === "continue" ? "button, summary, [role=button]" : "article") ? undefined : command;
}
