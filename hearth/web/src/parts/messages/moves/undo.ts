// Takes a move back, from its toast or from its notice.
import { listActions, undoActions } from "../../../actions/moderation/undo.ts";
import type { Channel, Id, Message } from "../../../core/api/types.ts";
import { moves as text } from "../../../i18n/moves.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import { myId } from "../../../store/users/session.ts";

export async function undoMove(guildId: Id, actionId: Id): Promise<void> {
  if (!(await undoActions(guildId, [actionId])).undone.length) throw new Error(text.notUndone);
}

/** Return whether the user can undo a notice's move now. The notice has the ID of its action. */
export async function canUndoMove({ id, author }: Message, { guild_id: guildId }: Channel): Promise<boolean> {
  if (!guildId || (author.id !== myId() && !mayIn(guildId, "VIEW_AUDIT_LOG"))) return false;
  const { actions } = await listActions(guildId, { user_id: author.id, before: String(BigInt(id) + 1n), limit: 1 });
  return actions.some((action) => action.id === id && action.effects.some(({ outlook }) => outlook === "ready"));
}
