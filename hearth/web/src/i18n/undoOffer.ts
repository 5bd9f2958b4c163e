// Texts of the offer to take back an action.
import { texts } from "./index.ts";

export const undoOffer = texts("undoOffer", {
  undo: "Undo",
  undone: "Undone.",
  partly: "Some changes couldn't be undone. See Community settings → Recovery for details.",
  read: "{name} is marked as read.",
  readMany: { one: "{count} conversation is marked as read.", other: "{count} conversations are marked as read." },
  nothingUnread: "You have no unread messages here.",
  closedDm: "Your DM with {name} is closed.",
  removedFavorite: "{name} is removed from your favorites.",
  leftThread: "You left {name}.",
  removedMention: "The mention is removed from your inbox.",
  removedSaved: "The message is no longer saved.",
});
