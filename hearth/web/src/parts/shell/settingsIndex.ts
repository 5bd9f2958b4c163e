// Finds a setting by its label, one of its options, its hint, or an everyday word for it.
import { fold, UNSPACED } from "../../core/text/words.ts";
import { translate } from "../../i18n/index.ts";
import { keywords } from "../../i18n/keywords.ts";

export interface Label {
  text: string;
  kind: "label" | "keyword" | "hint";
  /** The label of the control that has this option or hint. */
  of?: string;
  /** The text as `searchable` returns it, followed by the English one, which the manual uses, and by their compounds. */
  words: string;
}

/** The labels by page, such as "user/voice", "guild/roles", "channel/overview" or "console/mail". */
export type SettingsIndex = Record<string, Label[]>;

export interface LabelMatch {
  label: Label;
  /** The words of the query that the label lacks. They may name its page or community. */
  rest: string[];
  /** Whether only a hint or the inside of a short word matches. */
  isVague: boolean;
  /** Lower is better. */
  rank: number;
}

/** These count inside a word too: German has compounds, and Japanese has no spaces. */
export const DISTINCT_WORD = new RegExp(`.{5}|[${UNSPACED}]`, "u");
export const MIN_PART_LENGTH = 3;
/** More than the length of any text, so that the length only orders equal matches. */
const RANK_STEP = 1000;

/** Return the folded words of a text, each with a space before it. */
export const searchable = (text: string): string =>
  ` ${fold(text)
    .replace(/[^\p{L}\p{M}\p{N}]+/gu, " ")
    .trim()}`;

/** Add each pair of words as one, so that "timezone" finds "Time zone" and "logout" finds "Log out". */
function withCompounds(text: string): string {
  const words = searchable(text).split(" ").filter(Boolean);
  const compounds = words.slice(1).map((word, at) => `${words[at]}${word}`);
  return searchable([...words, ...compounds].join(" "));
}

export const splitList = (text: string): string[] => text.split(/[,、]\s*/);

export async function loadSettingsIndex(): Promise<SettingsIndex> {
  const { pages } = await import("virtual:settings");
  const index: SettingsIndex = {};
  for (const [page, entries] of Object.entries(pages)) {
    index[page] = entries.map(({ text: [key, english], of, isHint }) => {
      const text = translate(key, english);
      const words = [text, english].map(isHint ? searchable : withCompounds).join("");
      return { text, kind: isHint ? "hint" : "label", of: of && translate(...of), words };
    });
  }
  const { ignored: _, ...areas } = keywords;
  for (const [area, lists] of Object.entries(areas)) {
    for (const [tab, list] of Object.entries(lists)) {
      index[`${area}/${tab}`]?.push(
        ...splitList(list).map((text): Label => ({ text, kind: "keyword", words: withCompounds(text) })),
      );
    }
  }
  return index;
}

function matchLabel(label: Label, words: string[], phrase: string): LabelMatch | undefined {
  const isPlural = (word: string) => word.length > MIN_PART_LENGTH && `${label.words} `.includes(` ${word.replace(/s$/, "")} `);
  const isClear = (word: string) => label.words.includes(DISTINCT_WORD.test(word) ? word : ` ${word}`) || isPlural(word);
  // "slow mode" finds "Slowmode".
  if (words.length > 1 && isClear(words.join(""))) return matchLabel(label, [words.join("")], ` ${words.join("")}`);
  const found = words.filter((word) => isClear(word) || (word.length >= MIN_PART_LENGTH && label.words.includes(word)));
  if (!found.length) return undefined;
  const rest = words.filter((word) => !found.includes(word) && !searchable(label.of ?? "").includes(` ${word}`));
  const isVague = label.kind === "hint" || !found.every(isClear);
  const isWhole = searchable(label.text) === phrase;
  const flaws = rest.length * 4 + Number(isVague) * 2 + Number(!isWhole);
  return { label, rest, isVague, rank: flaws * RANK_STEP + label.text.length };
}

/** Return the label that matches a query best. In "change my language", only the last word has to be on the page. */
export function findLabel(labels: Label[], query: string): LabelMatch | undefined {
  const phrase = searchable(query);
  const words = phrase.split(" ").filter(Boolean);
  const ignored = splitList(fold(keywords.ignored));
  const needs = (word: string) => !ignored.includes(word);
  // An ignored word, such as "disable", can be a task of its own.
  const isKeyword = (label: Label) => label.kind === "keyword" && searchable(label.text) === phrase;
  // Single keywords combine with any label: "users" and "Disable" answer "disable user".
  const topics = labels.filter(({ kind, text }) => kind === "keyword" && !text.includes(" "));
  const isTopic = (word: string) => topics.some((topic) => [` ${word}`, ` ${word}s`].includes(topic.words));
  const [best] = labels
    .flatMap((label) => matchLabel(label, words, phrase) ?? [])
    .filter(({ label, rest }) => words.some((word) => needs(word) && !rest.includes(word)) || isKeyword(label))
    .map((match) => ({ ...match, rest: match.rest.filter((word) => needs(word) && !isTopic(word)) }))
    .toSorted((a, b) => a.rest.length - b.rest.length || a.rank - b.rank);
  return best;
}

/** Return the label to show for a match, and to look for on its page. A keyword has none. */
export function labelOf({ label }: LabelMatch): string | undefined {
  return label.kind === "label" ? label.text : label.of;
}
