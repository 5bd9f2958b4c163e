// The reasons why automod has blocked a text. Numbers are triggers.
import { texts } from "./index.ts";

export const blocked = texts("blocked", {
  word: "AutoMod doesn't allow “{word}” here.",
  3: "AutoMod flagged this as spam.",
  5: "AutoMod doesn't allow that many mentions.",
  any: "AutoMod doesn't allow this text.",
});
