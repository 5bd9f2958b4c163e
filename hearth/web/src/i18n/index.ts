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
// A translation is the file `i18n/languages/<language>.json`: { "composer": { "send": "Senden" } }. It
// needs no code, and only its readers load it. The settings or the browser's list of languages choose the
// file, and missing texts stay English. `I18N_ALL=1 vitest run src/i18n/languages` lists missing texts.
import type { JSX } from "solid-js";
import { readIdentity } from "./identity.ts";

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

const files = import.meta.glob<Record<string, Message>>("./languages/*.json", { import: "default" });

/** Return the first of the reader's languages that the client has, in the browser's order. */
export function choose(wanted: readonly string[], had: readonly string[]): string {
  for (const each of wanted) {
    const found = [each, each.split("-")[0] as string].find((name) => had.includes(name));
    if (found) return found;
  }
  return "en";
}

const KEPT = "hearth.language";

/** Return the language that was chosen in the settings of this device, or null for the browser's. */
export function chosenLanguage(): string | null {
  try {
    return JSON.parse(localStorage.getItem(KEPT) ?? "null");
  } catch {
    return null;
  }
}

/** Choose the language of this device, or null for the browser's. The page must load again to show it. */
export function chooseLanguage(next: string | null): void {
  try {
    if (next === null) localStorage.removeItem(KEPT);
    else localStorage.setItem(KEPT, JSON.stringify(next));
  } catch {
    // If the storage is blocked, the browser's list decides.
  }
}

/** All languages that the client has. */
export const languages = ["en", ...Object.keys(files).map((name) => name.slice(12, -5))];

const kept = chosenLanguage();

/** The language of all texts. */
export const language = choose([...(kept ? [kept] : []), ...navigator.languages], languages);

/** The language of dates. It has the region that the browser names, such as "en-GB". */
export const locale = kept ? (navigator.languages.find((one) => one.split("-")[0] === language) ?? language) : undefined;

if (typeof document !== "undefined") document.documentElement.lang = language;

/** The English texts by area, for tests only. */
export const english: Record<string, Message> = {};

/** Whether the texts are in English because the translation didn't load. */
export let translationFailed = false;

async function loadTranslation(retries = 2): Promise<Record<string, Message>> {
  try {
    return (await files[`./languages/${language}.json`]?.()) ?? {};
  } catch {
    if (retries) return new Promise((resolve) => setTimeout(() => resolve(loadTranslation(retries - 1)), 1000));
    translationFailed = true;
    document.documentElement.lang = "en";
    return {};
  }
}

// Modules that import this one run after the translation has arrived.
const translated = language === "en" ? {} : await loadTranslation();

const server = readIdentity().name;
const named = (text: string): string => text.replaceAll("%server%", () => server);

/** Return the texts of an area, translated where the reader's language has them. */
export function texts<const English extends { readonly [name: string]: Message }>(area: string, own: English): Words<English> {
  if (import.meta.env.MODE === "test") english[area] = own;
  return words(own, translated[area], language) as Words<English>;
}

/** Return a message as the client uses it: a string, a function that fills gaps, or a group of both. */
export function words(english: Message, other: Message | undefined, tongue: string): unknown {
  if (typeof english === "string") {
    const text = typeof other === "string" ? other : english;
    return english.includes("{") ? (values: Values) => fill(text, values, tongue) : named(text);
  }
  const group = typeof other === "object" ? other : undefined;
  if ("other" in english) {
    const forms = (group ?? english) as Record<string, string>;
    let plural: Intl.PluralRules | undefined;
    return (values: Values) => fill(forms[(plural ??= new Intl.PluralRules(group ? tongue : "en")).select(Number(values.count))] ?? (forms.other as string), values, tongue);
  }
  return Object.fromEntries(Object.entries(english).map(([name, each]) => [name, words(each, group?.[name], tongue)]));
}

type Values = Record<string, JSX.Element>;

function fill(text: string, values: Values, tongue: string): JSX.Element {
  const parts = text.split(/\{(\w+)\}/).map((part, at) => {
    const value = at % 2 ? values[part] : named(part);
    return typeof value === "number" ? value.toLocaleString(tongue) : value;
  });
  return parts.every((part) => typeof part === "string") ? parts.join("") : parts;
}
