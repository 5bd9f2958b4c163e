// Texts of the offer to take back a timeout, kick, ban or deletion.
import { texts } from "./index.ts";

export const undoOffer = texts("undoOffer", {
  undo: "Undo",
  undone: "Undone.",
  partly: "Not everything could be undone. The page “Undo” in the community's settings says why.",
});
