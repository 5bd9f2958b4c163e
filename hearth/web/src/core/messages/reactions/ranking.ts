// Ranks reactions by how often and how recently they were used.
import type { Emoji } from "../../api/types.ts";

export interface Usage {
  emoji: Emoji;
  score: number;
}

/** Each reaction multiplies all earlier scores by this, so that old habits fade. */
const DECAY = 0.95;
export const MAX_TRACKED = 40;

/** Identify an emoji across renames, skin tones and variation selectors. */
const identity = (emoji: Emoji) => emoji.id ?? emoji.name?.replace(/\ufe0f|\p{Emoji_Modifier}/gu, "");

/** Return the usage after one more reaction, the highest score first. */
export function recordUse(usage: Usage[], { id, name }: Emoji): Usage[] {
  const emoji = { id, name };
  const decayed = usage.map((entry) => ({ ...entry, score: entry.score * DECAY }));
  const earlier = decayed.find((entry) => identity(entry.emoji) === identity(emoji));
  return [{ emoji, score: (earlier?.score ?? 0) + 1 }, ...decayed.filter((entry) => entry !== earlier)]
    .sort((a, b) => b.score - a.score)
    .slice(0, MAX_TRACKED);
}

/** Return the used emoji followed by the defaults. Custom emoji appear only if they are among `usable`. */
export function rankReactions(usage: Usage[], usable: Emoji[], skinTone: number): Emoji[] {
  const tone = skinTone ? String.fromCodePoint(0x1f3fa + skinTone) : "";
  const defaults = [`👍${tone}`, "❤️", "😂", "😮", "😢", "🎉"].map((name) => ({ id: null, name }));
  const used = usage.flatMap(({ emoji }) => (emoji.id ? (usable.find(({ id }) => id === emoji.id) ?? []) : emoji));
  const seen = new Set(used.map(identity));
  return [...used, ...defaults.filter((emoji) => !seen.has(identity(emoji)))];
}
