// Adding entries to the limits of a command, and the sentences about the result.
import { expect, test } from "vitest";
import { adding, type Side, withChanges } from "../../../core/bots/commandLimits.ts";
import type { Limit } from "../../../core/bots/commands.ts";
import { summary } from "./limitWords.ts";

const typeOf = (id: string) => (id.startsWith("@") ? 1 : id.startsWith("#") ? 3 : 2);
const limits = (rules: Record<string, boolean>): Limit[] => Object.entries(rules).map(([id, permission]) => ({ id, type: typeOf(id), permission }));
const side = (id: string, own = {}, shared = {}): Side => ({ base: { id, type: typeOf(id) }, own: limits(own), shared: limits(shared) });

test("the first entry means only this one, and later ones go on with the list", () => {
  expect(adding(side("@all", { "#a": false }, { bob: false }), "@Cooks", 1, false)).toEqual(limits({ "@all": false, "@Cooks": true }));
  expect(adding(side("#all"), "#a", 3, false)).toEqual(limits({ "#all": false, "#a": true }));
  expect(adding(side("@all", {}, { "@all": false }), "bob", 2, false)).toEqual(limits({ bob: true }));
  expect(adding(side("@all", { "@Guests": false }), "bob", 2, false)).toEqual(limits({ bob: false }));
  expect(adding(side("@all"), "bob", 2, true)).toEqual(limits({ bob: true }));
});

test("changes leave the other saved entries alone", () => {
  expect(withChanges(limits({ ann: true, bob: true, cy: true }), [{ id: "ann", type: 2 }, ...limits({ bob: false })])).toEqual(limits({ bob: false, cy: true }));
});

test.each([
  [null, {}, {}, "All members can use /x."],
  [null, { "@all": false, "@Cooks": true }, {}, "Only @Cooks and administrators can use /x."],
  [null, { "@Cooks": true, bob: false }, { "@all": false }, "Only @Cooks and administrators can use /x. Not allowed: bob."],
  [null, { "@Guests": false, "#a": false }, {}, "All members except @Guests can use /x. This applies in all channels except #a."],
  [null, { "#all": false, "#a": true }, {}, "All members can use /x. This applies only in #a."],
  [null, { "#all": false }, {}, "Only administrators can use /x."],
  ["0", {}, { "@Cooks": true }, "Only administrators can use /x."],
  ["32", { bob: true }, {}, "Only bob, members with the required permissions, and administrators can use /x."],
])("summary %#", (needs, own, shared, expected) => {
  expect(summary("/x", needs, side("@all", own, shared), side("#all", own, shared), (id) => id)).toBe(expected);
});
