import { expect, test } from "vitest";
import { describeRoll, rollLabel } from "./dice.ts";
import { contentFields, rollIn } from "./editor/shorthand.ts";

test.each([
  ["/roll 2d6+3 Fire\nand smoke", "2d6+3 Fire\nand smoke"],
  ["/Roll adv", "adv"],
  ["/roll2d6", "2d6"],
  ["/r D%", "D%"],
  ["/roll", ""],
  ["/rolling", undefined],
  ["/r/dnd", undefined],
  ["/r is short", undefined],
  ["try /roll d20", undefined],
])("%j rolls %j", (text, dice) => expect(rollIn(text)).toBe(dice));

test("the label is everything below the result", () => {
  expect(rollLabel({ content: "🎲 1d6 [2] = **2**" })).toBe("");
  expect(rollLabel({ content: "🎲 1d6 [2] = **2**\na\nb" })).toBe("a\nb");
});

test("a screen reader hears the total, and then each die", () => {
  const dice = [9, 18].map((value) => ({ value, dropped: value === 9 }));
  const terms = [
    { notation: "2d20kh1", negative: false, dice, value: 18 },
    { notation: "1d4", negative: true, dice: [{ value: 2, dropped: false }], value: -2 },
    { notation: "5", negative: false, dice: [], value: 5 },
  ];
  expect(describeRoll({ terms, total: 21, number: 1 })).toBe(
    "Rolled 21: 2d20 showing 18, dropped 9; minus 1d4 showing 2; plus 5.",
  );
});

test("a request carries the dice without the command, and never posts a bare /roll", () => {
  expect(contentFields("/roll d20 Axe")).toEqual({ content: "d20 Axe", roll: true });
  expect(contentFields("/roll").roll).toBe(true);
  expect(contentFields("Hi")).toEqual({ content: "Hi" });
});
