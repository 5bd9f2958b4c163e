import { expect, test } from "vitest";
import { fitCommands, Rank } from "./headerFit.ts";

const COMMANDS = [
  { name: "call", rank: Rank.ALWAYS },
  { name: "bell", rank: Rank.RARE },
  { name: "pins", rank: Rank.COMMON },
  { name: "members", rank: Rank.FREQUENT },
];

test.each([
  [4, Rank.RARE, "call bell pins members", ""],
  [3, Rank.RARE, "call members", "bell pins"],
  [-2, Rank.RARE, "call", "bell pins members"],
  [9, Rank.FREQUENT, "call members", "bell pins"],
  [2, Rank.FREQUENT, "call", "bell pins members"],
])("%i slots, up to rank %i", (slots, maxRank, icons, menu) => {
  const fitted = fitCommands(COMMANDS, slots, maxRank);
  expect([fitted.icons, fitted.menu].map((list) => list.map(({ name }) => name).join(" "))).toEqual([icons, menu]);
});
