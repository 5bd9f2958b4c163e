// Offers to take back one's own timeout, kick, ban or deletion of messages.
import { undoMine } from "../../actions/moderation/undo.ts";
import type { Id } from "../../core/api/types.ts";
import type { OWN_ACTIONS } from "../../core/moderation/undo.ts";
import { undoOffer as text } from "../../i18n/undoOffer.ts";
import { say } from "../../ui/toast.tsx";
import { sayWithUndo } from "../../ui/undoOffer.tsx";

/** Show `done`, such as "Pia was banned.", with a button that takes the action back. */
export function offerUndo(guildId: Id, what: keyof typeof OWN_ACTIONS, userIds: Id[], done: string): void {
  sayWithUndo(done, async () => {
    const { left } = await undoMine(guildId, what, userIds);
    say(left.length ? text.partly : text.undone, left.length > 0);
  });
}
