// The colours of each theme have enough contrast.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Kind } from "../core/messages/highlighting/tokenize.ts";

const css = readFileSync(join(import.meta.dirname, "tokens.css"), "utf8");

type Colour = [red: number, green: number, blue: number, alpha: number];
type Tokens = Record<string, string>;

/** Convert an OKLCH color as browsers do, which clip it to sRGB. */
function toHex(lightness: number, chroma: number, hue: number, alpha: number): string {
  const a = chroma * Math.cos((hue * Math.PI) / 180);
  const b = chroma * Math.sin((hue * Math.PI) / 180);
  const l = (lightness + 0.3963 * a + 0.2158 * b) ** 3;
  const m = (lightness - 0.1056 * a - 0.0639 * b) ** 3;
  const s = (lightness - 0.0895 * a - 1.2915 * b) ** 3;
  const linear = [4.0767 * l - 3.3077 * m + 0.231 * s, -1.2684 * l + 2.6098 * m - 0.3413 * s, -0.0042 * l - 0.7034 * m + 1.7076 * s];
  const parts = linear.map((part) => Math.min(Math.max(part, 0), 1)).map((part) => (part <= 0.0031308 ? 12.92 * part : 1.055 * part ** (1 / 2.4) - 0.055));
  return `#${[...parts, alpha].map((part) => Math.round(255 * part).toString(16).padStart(2, "0")).join("")}`;
}

/** Return the colours of a theme. `side` chooses the value of `light-dark()`. */
function tokens(theme: string, side: 0 | 1, hue?: number): Tokens {
  const found: Tokens = {};
  const accents = hue === undefined ? [] : [":root[data-accent]", `:root[data-accent][data-theme="${theme}"]`];
  for (const selector of [":root", `:root[data-theme="${theme}"]`, ...accents]) {
    const at = css.indexOf(`${selector} {`);
    if (at < 0) continue;
    const block = css.slice(at, css.indexOf("}", at));
    for (const [, name, value] of block.matchAll(/--([\w-]+): (.*);/g)) {
      found[name as string] = (value as string).replaceAll(/oklch\((\S+) (\S+) var\(--hue\)(?: \/ ([\d.]+))?\)/g, (_, l, c, alpha) => toHex(Number(l), Number(c), hue ?? 0, Number(alpha ?? 1))).replace(/light-dark\((.+?), (.+?)\)/g, (_, light, dark) => [light, dark][side]);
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
  ["focus", [...PANES, "foot", "sunken"], 3],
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
] as const)("texts of the theme %s are readable with each accent (%i)", (theme, side) => {
  const hues = Array.from({ length: 72 }, (_, step) => step * 5);
  expect([undefined, ...hues].flatMap((hue) => findLowContrasts(theme, side, hue))).toEqual([]);
});

function findLowContrasts(theme: string, side: 0 | 1, hue?: number): string[] {
  const all = tokens(theme, side, hue);
  const resolve = (value = "") => all[/^var\(--(.+)\)$/.exec(value)?.[1] ?? ""] ?? value;
  const colour = (name: string) => parse(resolve(all[name]));
  const low: string[] = [];
  const check = (name: string, ground: Colour, on: string, least: number) => {
    const found = contrast(colour(name), ground);
    const needed = theme === "contrast" && least === 4.5 ? 7 : least;
    if (!(found >= needed)) low.push(`${name} on ${on} at hue ${hue}: ${found.toFixed(2)}`);
  };
  for (const [name, grounds, least] of PAIRS) for (const on of grounds) check(name, colour(on), on, least);
  // The chosen entry of a list, and the one below the pointer.
  for (const wash of ["hover", "pressed"]) for (const name of ["text", "soft"]) check(name, over(colour(wash), colour("side")), `${wash} side`, 4.5);
  // A mention, in a message that mentions the reader.
  check("ember-ink", over(colour("ember-wash"), over(colour("mark"), colour("main"))), "a mention", 4.5);
  return low;
}
