// All emoji with their names, in the order of the picker. Loaded when the first name is needed.
import { language } from "../../../i18n/index.ts";
import { fold, UNSPACED } from "../../text/words.ts";
import data from "./data.json" with { type: "json" };

export interface Known {
  text: string;
  /** Short names such as "tada", the most common first. */
  names: string[];
  /** Other words that find it. */
  words: string[];
  /** Its name in the reader's language, in the form of a query. */
  label?: string;
}

export type GroupName = keyof typeof data;

/** Read a line of the table, such as "🎉 tada party_popper|birthday celebrate". */
function known(line: string): Known {
  const [called, words] = line.split("|") as [string, string];
  const [text, ...names] = called.split(" ") as [string, ...string[]];
  return { text, names, words: words.split(" ") };
}

export const GROUPS = Object.entries(data).map(([name, lines]) => [name, lines.map(known)] as [GroupName, Known[]]);
const ALL = GROUPS.flatMap(([, list]) => list);
const byName = new Map(ALL.flatMap((one) => one.names.map((name) => [name, one.text] as const)));

const names = new Map(ALL.map((one) => [one.text, one.names[0] as string]));

const KEYWORDS = import.meta.glob<{ default: Record<string, string> }>("./keywords/*.json");
const UNSPACED_LETTER = new RegExp(`[${UNSPACED}]`, "u");

/** Split a text into folded words. Katakana becomes hiragana, which an input method shows first. */
function searchWords(text: string): string[] {
  const folded = fold(text).replace(/[ァ-ヶ]/g, (kana) => String.fromCharCode(kana.charCodeAt(0) - 0x60));
  return folded.split(/[\s_]+/).filter(Boolean);
}

/** Let searches match a language's keywords as well as the English ones. */
export async function loadKeywords(tag = language): Promise<void> {
  const keywords = (await KEYWORDS[`./keywords/${tag}.json`]?.())?.default;
  if (!keywords) return;
  for (const emoji of ALL) {
    const [label = "", tags = ""] = keywords[emoji.text]?.split("|") ?? [];
    const text = `${label} ${tags}`;
    emoji.label = searchWords(label).join("_");
    // The editor compares the original spelling.
    emoji.words = [...new Set([...emoji.words, ...searchWords(text), ...text.split(" ")])];
  }
}

/** Return the most common name of an emoji, or the emoji itself if it has none. */
export function nameOf(text: string): string {
  return names.get(text) ?? names.get(withoutTone(text)) ?? text;
}

const BASE = /\p{Emoji_Modifier_Base}/gu;
/** Pairs of people got skin tones in 2025. Most fonts lack them. The family has none. */
const PAIRS = /^(?:🤼|👯|👪)/u;

/** Return whether an emoji shows one person or hand, whose skin tone can change. */
export function takesTone(text: string): boolean {
  return text.search(BASE) === 0 && text.match(BASE)?.length === 1 && !PAIRS.test(text);
}

/** Return an emoji with a skin tone from 1 to 5; 0, and emoji without tones, change nothing. */
export function withTone(text: string, tone: number): string {
  if (!tone || !takesTone(text)) return text;
  const [first, ...rest] = [...text.replace(/^(.)\ufe0f/u, "$1")];
  return first + String.fromCodePoint(0x1f3fa + tone) + rest.join("");
}

/** Return an emoji without its skin tone. */
export function withoutTone(text: string): string {
  return text.replace(/[\u{1f3fb}-\u{1f3ff}]/gu, "");
}

/** Return the emoji with a short name, also with a skin tone as in "wave_tone3"; undefined if there is none. */
export function emojiNamed(name: string): string | undefined {
  const found = byName.get(name);
  if (found) return found;
  const toned = /^(.+)_tone([1-5])$/.exec(name);
  const base = toned && byName.get(toned[1] as string);
  return toned && base && takesTone(base) ? withTone(base, Number(toned[2])) : undefined;
}

/** Rank how well an emoji fits a search: lower is better, Infinity is no match. */
export function rank(one: Known, query: string): number {
  if (one.names.includes(query)) return 0;
  if (one.label === query) return 0.5;
  if (one.names[0]?.startsWith(query)) return 1;
  if (one.names.some((name) => name.startsWith(query))) return 2;
  if (one.label?.startsWith(query)) return 2.5;
  if ([...one.names.flatMap((name) => name.split("_")), ...one.words].some((word) => word.startsWith(query))) return 3;
  if (UNSPACED_LETTER.test(query) && one.words.some((word) => word.includes(query))) return 4;
  return one.names.some((name) => name.includes(query)) ? 4 : Infinity;
}

/** Return the emoji that fit a search, the best first: among equals, those with the shorter name. */
export function findEmoji(query: string, most: number): Known[] {
  const words = searchWords(query);
  const fit = (one: Known) => {
    const whole = rank(one, words.join("_"));
    return words.length > 1 ? Math.min(whole, 1 + Math.max(...words.map((word) => rank(one, word)))) : whole;
  };
  return ALL.map((one) => ({ one, rank: fit(one) }))
    .filter((each) => each.rank < Infinity)
    .sort((a, b) => a.rank - b.rank || (a.one.names[0] ?? "").length - (b.one.names[0] ?? "").length)
    .slice(0, most)
    .map((each) => each.one);
}
