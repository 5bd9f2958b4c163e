// Texts of the client: catalogues in English, and how a translation replaces them.
//
// Every text that a person reads stands in a catalogue: one file per area of the client, such as
// `i18n/composer.ts`:
//
//   export const composer = texts("composer", {
//     send: "Send",
//     placeholder: "Message {channel}",
//     tooLong: "Too long: {count} of {limit} characters.",
//     files: { one: "{count} file", other: "{count} files" },
//     slowMode: { label: "Slow mode", hint: "Members wait between two messages." },
//   });
//
// - A text without gaps is a string: `composer.send`. Groups are objects: `composer.slowMode.label`.
// - A text with `{gaps}` is a function: `composer.placeholder({ channel: "#general" })`. Numbers are
//   written as the reader's language writes them; give IDs and years as strings.
// - A text with plural forms takes `count`. English has `one` and `other`.
// - A gap also takes an element: `composer.placeholder({ channel: <b>#general</b> })`. The result is
//   then an element too, so a translation can move the gap.
// - `%server%` is the server's name. Write "Hearth" only for the software.
// - Write whole sentences. Never join two texts to one sentence: other languages order words otherwise.
//
// `make tables` writes these texts to `languages/en.json`. See docs/develop/translating.md.
import type { JSX } from "solid-js";
import { readIdentity } from "./identity.ts";
import { language } from "./loading/language.ts";
import { fetchPart, type Part } from "./loading/parts.ts";
import { createTranslator, type Entry } from "./translator.ts";

/** A text, its plural forms, or a group of texts. */
export type Message = string | { readonly [name: string]: Message };

type Gaps<Text> = Text extends `${string}{${infer Gap}}${infer Rest}` ? Gap | Gaps<Rest> : never;
type Fill<Gap extends string> = <Values extends Record<Gap, JSX.Element>>(
  values: Values,
) => Values[Gap] extends string | number ? string : JSX.Element;
type Words<M> = M extends string
  ? [Gaps<M>] extends [never]
    ? string
    : Fill<Gaps<M>>
  : M extends { other: string }
    ? Fill<Gaps<M[keyof M]> | "count">
    : { readonly [Name in keyof M]: Words<M[Name]> };

export { choose, chosenLanguage, language, languages, locale } from "./loading/language.ts";

if (typeof document !== "undefined") document.documentElement.lang = language;

/** The English texts by area, for tests only. */
export const english: Record<string, Message> = {};

/** Whether the texts are in English because the translation didn't load. */
export let translationFailed = false;

async function loadFirstPart(request = fetchPart("first"), retries = 2): Promise<Part | undefined> {
  const part = await request;
  if (part) return part;
  if (retries) return new Promise((resolve) => setTimeout(() => resolve(loadFirstPart(undefined, retries - 1)), 1000));
  translationFailed = true;
  document.documentElement.lang = "en";
}

// Modules that import this one run after their texts have arrived.
const first = language === "en" ? undefined : await loadFirstPart(globalThis.window?.firstTexts);
/** `toLocaleString` would build a formatter for each number. */
let numbers: Intl.NumberFormat | undefined;
let translator = first && createTranslator(language, first.catalog, first.sources);

/** Load the translation of everything outside the main bundle. Return false after a failure. */
export async function loadRemainingTexts(): Promise<boolean> {
  const rest = first && (await fetchPart("rest"));
  if (rest) translator = createTranslator(language, Object.assign(rest.catalog, first.catalog), Object.assign(rest.sources, first.sources));
  return !first || Boolean(rest);
}

/** Translate a message that the server wrote in English. */
export const serverText = (text: string): string => translator?.message(text) ?? text;

const server = readIdentity().name;
const named = (text: string): string => text.replaceAll("%server%", () => server);

/** Return the texts of an area, translated where the reader's language has them. */
export function texts<const English extends { readonly [name: string]: Message }>(area: string, own: English): Words<English> {
  if (import.meta.env.MODE === "test") english[area] = { ...(english[area] as object), ...own };
  return words(own, area) as Words<English>;
}

/** Return a text without gaps by its key, for code that must not load the text's catalog. */
export const translate = (key: string, own: string): string => words(own, key) as string;

/** Return a message as the client uses it: a string, a function that fills gaps, or a group of both. */
function words(own: Message, key: string): unknown {
  const plain = typeof own === "string";
  if (!plain && !own.other) return Object.fromEntries(Object.entries(own).map(([name, each]) => [name, words(each, `${key}.${name}`)]));
  const text = (count: number) => translator?.text(key, own as Entry, count) ?? ((plain ? own : count === 1 ? own.one : own.other) as string);
  return plain && !own.includes("{") ? named(text(0)) : (values: Values) => fill(text(Number(values.count)), values);
}

type Values = Record<string, JSX.Element>;

function fill(text: string, values: Values): JSX.Element {
  const parts = text.split(/\{(\w+)\}/).map((part, at) => {
    const value = at % 2 ? values[part] : named(part);
    return typeof value === "number" ? (numbers ??= new Intl.NumberFormat(language)).format(value) : value;
  });
  return parts.every((part) => typeof part === "string") ? parts.join("") : parts;
}
