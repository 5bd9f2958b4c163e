// The reasons why automod has blocked a text. Numbers are triggers.
import { texts } from "./index.ts";

export const blocked = texts("blocked", {
  word: "Automod doesn't allow “{word}” here.",
  3: "Automod takes this for spam.",
  5: "Automod doesn't allow that many mentions.",
  any: "Automod doesn't allow this text.",
});
