// Items stay open when a bot edits its collapsibles.
import { expect, test } from "vitest";
import { matchFolds } from "./folds.ts";

/** Labels are separated by spaces. A "+" marks one that the bot sends expanded, and a "*" one that is open. */
const parse = (labels: string) =>
  (labels.match(/\S+/g) ?? []).map((word) => ({
    label: word.replaceAll(/[+*]/g, ""),
    expanded: word.includes("+"),
    isOpen: word.includes("*"),
    components: [],
  }));

test.each([
  ["first display", "", "a+ b", "a* b"],
  ["no change", "a+ b*", "a+ b", "a b*"],
  ["new defaults", "a+* b", "a b+", "a* b"],
  ["insertion", "a b*", "new+ a b c", "new* a b* c"],
  ["removal", "a b*", "b", "b*"],
  ["new order", "a* b", "b a", "b a*"],
  ["counters in labels", "a1+ b c1*", "a2+ b c2", "a2 b c2*"],
  ["insertion and a counter", "Rules Votes:9*", "News Rules Votes:10", "News Rules Votes:10*"],
  ["translation", "Rules* Maps", "Normas Mapas", "Normas* Mapas"],
  ["another page", "a b", "c+ d", "c* d"],
  ["equal labels", "a a*", "b a a", "b a a*"],
])("%s", (_, before, edited, expected) => {
  const folds = matchFolds(parse(before), parse(edited));
  expect(folds.map((fold) => fold.label + (fold.isOpen ? "*" : "")).join(" ")).toBe(expected);
});
