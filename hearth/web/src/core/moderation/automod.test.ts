import { expect, test } from "vitest";
import { draftFrom, formOf, marked, newRule, Trigger } from "./automod.ts";

test("words are separated by lines and commas, but a saved one keeps its comma", () => {
  const draft = draftFrom({ ...newRule(Trigger.KEYWORD, ""), trigger_metadata: { keyword_filter: ["yes, sir"] } });
  expect(formOf({ ...draft, keywords: `a，b\n\n${draft.keywords}\na` }).trigger_metadata.keyword_filter).toEqual(["a", "b", "yes, sir"]);
});

test("the editor keeps a bot's second alert", () => {
  const actions = ["1", "2"].map((id) => ({ type: 2, metadata: { channel_id: id } }));
  expect(formOf(draftFrom({ ...newRule(Trigger.SPAM, "a"), actions })).actions).toEqual(actions);
});

test("a match is marked where it stands alone", () => {
  expect(marked("catalog cat!", "cat")).toEqual(["catalog ", "cat", "!"]);
  expect(marked("dog", "cat")).toEqual(["dog", "", ""]);
});
