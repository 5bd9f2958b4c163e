// Translations: each text has the gaps of the English one.
import { expect, test } from "vitest";
import { english, type Message } from "./index.ts";

const files = import.meta.glob<Record<string, Message>>("./languages/*.json", { eager: true, import: "default" });
// Each catalogue notes its English texts when it is loaded.
import.meta.glob(["./*.ts", "!./*.test.ts"], { eager: true });

const gaps = (...texts: unknown[]) => new Set(texts.flatMap((text) => String(text).match(/\{\w+\}/g) ?? []));
const within = (a: Set<string>, b: Set<string>) => [...a].every((gap) => b.has(gap));
const same = (a: Set<string>, b: Set<string>) => within(a, b) && within(b, a);

interface Compared {
  /** Texts that are English in this language. */
  missing: string[];
  /** Texts of which English has nothing any more. */
  gone: string[];
  /** Texts with other gaps than in English. */
  wrong: string[];
}

function compared(own: Message, other: Message | undefined, path = "", into: Compared = { missing: [], gone: [], wrong: [] }): Compared {
  if (other === undefined) into.missing.push(path);
  else if (typeof own === "string" || typeof other === "string") {
    if (typeof own !== typeof other || !same(gaps(own), gaps(other))) into.wrong.push(path);
  } else if ("other" in own) {
    // A form such as the singular may leave out the number, and a language may have more forms.
    const all = gaps("{count}", ...Object.values(own));
    const fits = same(gaps(own.other), gaps(other.other)) && within(gaps(...Object.values(other)), all);
    if (!fits) into.wrong.push(path);
  } else {
    for (const [name, text] of Object.entries(own)) compared(text, other[name], `${path}.${name}`, into);
    into.gone.push(...Object.keys(other).filter((name) => !(name in own)).map((name) => `${path}.${name}`));
  }
  return into;
}

test("missing texts, old texts and other gaps are found", () => {
  const own = { a: "A {x}", b: "B", c: { one: "One c", other: "{count} cs" }, d: { one: "{x}", other: "{count} {x}" } };
  const other = { a: "A {y}", c: { one: "{count} C", other: "{count} Cs" }, d: { one: "{x}", other: "{count}" }, e: "E" };
  expect(compared(own, other)).toEqual({ missing: [".b"], gone: [".e"], wrong: [".a", ".d"] });
});

test.each(Object.entries(files))("%s has the gaps of the English texts", (file, translation) => {
  const { missing, gone, wrong } = compared(english, translation);
  expect(wrong).toEqual([]);
  // German stays complete. In other languages, new texts are English until somebody translates them.
  if (file.endsWith("/de.json") || process.env.I18N_ALL) expect({ missing, gone }).toEqual({ missing: [], gone: [] });
});
