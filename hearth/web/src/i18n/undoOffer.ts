// Texts of the offer to take back a timeout, kick, ban or deletion.
import { texts } from "./index.ts";

export const undoOffer = texts("undoOffer", {
  undo: "Undo",
  undone: "Undone.",
  partly: "Some changes couldn't be undone. See Community settings → Recovery for details.",
});
