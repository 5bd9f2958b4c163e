// Recognizes the buttons of a role menu, which the server answers itself.
import type { Id } from "../api/types.ts";
import type { Button } from "../bots/components.ts";

/** Return the ID of the role that a button gives. A disabled button is a copy, and gives none. */
export function roleOfButton(button: Button): Id | undefined {
  return button.disabled ? undefined : /^role-menu:(\d+)$/.exec(button.custom_id ?? "")?.[1];
}
