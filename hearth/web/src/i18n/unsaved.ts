// The question before typed text is lost.
import { texts } from "./index.ts";

export const unsaved = texts("unsaved", {
  title: "Discard what you typed?",
  text: "It hasn't been saved or sent.",
  keep: "Keep editing",
  discard: "Discard",
});
