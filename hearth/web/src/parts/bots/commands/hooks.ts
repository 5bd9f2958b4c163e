// The ways from the first page to the commands of bots, which are loaded later. `Commands.tsx` provides them.
import { createSignal } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import type { MenuItem } from "../../../ui/Menu.tsx";

export interface Hooks {
  /** The ID of the highlighted command while the picker is open. */
  highlighted(): string | undefined;
  /** Whether the fields of a command replace the composer. */
  filling(): boolean;
  /** Handle a key of the composer; return whether it belonged to the picker. */
  key(event: KeyboardEvent): boolean;
  /** Return whether the text of the composer is a command that the person may not use here, and tell them so. */
  refuses(): boolean;
  /** Give a file to the command that is being filled in; return whether it took it. */
  takeFile(file: File | undefined): boolean;
  /** Open the command of a mention. */
  open(id: Id, name: string): void;
  /** Return the item "Apps" for the menu of a user (2) or a message (3), if there are commands for it. */
  menu(type: 2 | 3, targetId: Id, onRun?: () => void): MenuItem[];
}

/** The commands of the channel on screen. */
export const [commandHooks, setCommandHooks] = createSignal<Hooks>();
