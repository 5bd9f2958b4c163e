// The colours of each theme have enough contrast.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Kind } from "../core/messages/highlighting/tokenize.ts";

const css = readFileSync(join(import.meta.dirname, "tokens.css"), "utf8");

type Colour = [red: number, green: number, blue: number, alpha: number];
type Tokens = Record<string, string>;

/** Return the colours of a theme. `side` chooses the value of `light-dark()`. */
function tokens(theme: string, side: 0 | 1): Tokens {
  const found: Tokens = {};
  for (const selector of [":root", `:root[data-theme="${theme}"]`]) {
    const at = css.indexOf(`${selector} {`);
    const block = css.slice(at, css.indexOf("}", at));
    for (const [, name, value] of block.matchAll(/--([\w-]+): (.*);/g)) {
      found[name as string] = (value as string).replace(/light-dark\((.+?), (.+?)\)/g, (_, light, dark) => [light, dark][side]);
    }
  }
  return found;
}

const parse = (hex: string): Colour => [1, 3, 5, 7].map((at) => Number.parseInt(hex.slice(at, at + 2) || "ff", 16) / 255) as Colour;
const over = (top: Colour, below: Colour): Colour => [0, 1, 2].map((i) => (top[i] as number) * top[3] + (below[i] as number) * (1 - top[3])).concat(1) as Colour;

function brightness(colour: Colour): number {
  const [red, green, blue] = colour.map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4)) as Colour;
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function contrast(a: Colour, b: Colour): number {
  const [dark, light] = [brightness(a), brightness(b)].sort((one, other) => one - other) as [number, number];
  return (light + 0.05) / (dark + 0.05);
}

const PANES = ["rail", "side", "main", "raised"];
const PAIRS: [text: string, on: string[], least: number][] = [
  ["text", [...PANES, "foot"], 4.5],
  ["soft", [...PANES, "foot"], 4.5],
  ["ember-ink", PANES, 4.5],
  ["faint", ["main"], 4.5],
  ["ok", ["side", "main"], 4.5],
  ["warn", ["side", "main"], 4.5],
  ["bad", PANES, 4.5],
  ["info", ["side", "main"], 4.5],
  // Focus rings.
  ["info", PANES, 3],
  ["on-ember", ["ember", "ember-hover"], 4.5],
  ["on-bad", ["bad-fill"], 4.5],
  ["control-line", ["main"], 3],
];

// Code in messages: every colour that the highlighter gives to a piece. Invisible text has none.
const code = readFileSync(join(import.meta.dirname, "../parts/messages/markup/CodeBlock.module.css"), "utf8");
for (const [, name] of code.matchAll(/[^-]color: (?!#0000;)(?:var\(--)?([^);]+)/g)) PAIRS.push([name as string, ["sunken"], 4.5]);

test("each kind of code has a colour", () => {
  const kinds: Record<Kind, true> = { comment: true, string: true, number: true, keyword: true, type: true, call: true, added: true, removed: true };
  expect(Object.keys(kinds).filter((kind) => !code.includes(`[data-kind="${kind}"]`))).toEqual([]);
});

test.each([
  ["light", 0],
  ["dark", 1],
  ["midnight", 1],
  ["contrast", 0],
  ["contrast", 1],
] as const)("texts of the theme %s are readable (%i)", (theme, side) => {
  const all = tokens(theme, side);
  const colour = (name: string) => parse(all[name] as string);
  const low: string[] = [];
  const check = (name: string, ground: Colour, on: string, least: number) => {
    const found = contrast(colour(name), ground);
    const needed = theme === "contrast" && least === 4.5 ? 7 : least;
    if (!(found >= needed)) low.push(`${name} on ${on}: ${found.toFixed(2)}`);
  };
  for (const [name, grounds, least] of PAIRS) for (const on of grounds) check(name, colour(on), on, least);
  // The chosen entry of a list, and the one below the pointer.
  for (const wash of ["hover", "pressed"]) for (const name of ["text", "soft"]) check(name, over(colour(wash), colour("side")), `${wash} side`, 4.5);
  expect(low).toEqual([]);
});
