// Compares and merges the texts of a shared page.
import { diff3Merge, diffComm } from "node-diff3";

/** The cost of a comparison grows with the product of the lengths. Longer lists count as replaced whole. */
const MAX_ITEMS = 1000;

const isTooLong = (...lists: string[][]) => lists.some((list) => list.length > MAX_ITEMS);

const compare = (before: string[], after: string[]): ReturnType<typeof diffComm<string>> =>
  isTooLong(before, after) ? [{ buffer1: before, buffer2: after }] : diffComm(before, after);

/** Return a text with the changes of both sides, or undefined if they overlap. */
export function merge(base: string, theirs: string, mine: string): string | undefined {
  const lists = [theirs.split("\n"), base.split("\n"), mine.split("\n")] as const;
  if (isTooLong(...lists)) return undefined;
  const lines: string[] = [];
  for (const { ok, conflict } of diff3Merge(...lists)) {
    if (conflict?.o.length) return undefined;
    // In minutes, both sides usually add lines at the same place.
    lines.push(...(conflict ? [...conflict.a, ...conflict.b] : ok));
  }
  return lines.join("\n");
}

export interface Run {
  kind: "same" | "removed" | "added";
  text: string;
}

/** Return each changed passage as runs of words, with the line before and after it. */
export function changedPassages(before: string, after: string): Run[][] {
  const lines = (text: string) => `${text}\n`.split(/(?<=\n)/);
  const words = (passage: string[]) => passage.join("").match(/\s+|\S+/g) ?? [];
  const run = (kind: Run["kind"], items: string[] = []): Run => ({ kind, text: items.join("") });
  const parts = compare(lines(before), lines(after));
  return parts.flatMap((part, index) => {
    if (part.common) return [];
    const runs = compare(words(part.buffer1), words(part.buffer2)).flatMap((each) => [
      run("same", each.common),
      run("removed", each.buffer1),
      run("added", each.buffer2),
    ]);
    const above = run("same", parts[index - 1]?.common?.slice(-1));
    // A single line between two passages belongs to the second.
    const below = run("same", parts[index + 1]?.common?.slice(0, parts[index + 2] ? -1 : undefined).slice(0, 1));
    return [[above, ...runs, below].filter(({ text }) => text)];
  });
}
