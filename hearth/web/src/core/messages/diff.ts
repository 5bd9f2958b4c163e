// Compares and merges the texts of a shared page.

/** Above this many pairs of items, a changed passage counts as replaced whole. That keeps a comparison to milliseconds. */
const MAX_PAIRS = 250_000;

/** Replaces the old items from `from` up to `to`. */
export interface Hunk {
  from: number;
  to: number;
  added: string[];
}

/** Return the changes that turn one list into another, by their longest common subsequence. */
export function diff(before: string[], after: string[]): Hunk[] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head++;
  let tail = 0;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const old = before.slice(head, before.length - tail);
  const next = after.slice(head, after.length - tail);
  if (old.length * next.length > MAX_PAIRS) return [{ from: head, to: head + old.length, added: next }];

  const width = next.length + 1;
  const table = new Uint16Array((old.length + 1) * width);
  const common = (i: number, j: number) => table[i * width + j] ?? 0;
  for (let i = old.length - 1; i >= 0; i--) {
    for (let j = next.length - 1; j >= 0; j--) {
      table[i * width + j] = old[i] === next[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
    }
  }
  const hunks: Hunk[] = [];
  let hunk: Hunk | undefined;
  for (let i = 0, j = 0; i < old.length || j < next.length;) {
    if (old[i] === next[j]) {
      hunk = undefined;
      i++;
      j++;
      continue;
    }
    if (!hunk) hunks.push((hunk = { from: head + i, to: head + i, added: [] }));
    const isRemoved = j === next.length || (i < old.length && common(i + 1, j) >= common(i, j + 1));
    if (isRemoved) hunk.to = head + ++i;
    else hunk.added.push(next[j++] ?? "");
  }
  return hunks;
}

/** Return a text with the changes of both sides, or undefined if they changed the same line differently. */
export function merge(base: string, theirs: string, mine: string): string | undefined {
  const lines = base.split("\n");
  const hunks = [theirs, mine].flatMap((text) => diff(lines, text.split("\n")));
  const merged: string[][] = [];
  let last: Hunk | undefined;
  for (const hunk of hunks.toSorted((a, b) => a.from - b.from || a.to - b.to)) {
    if (JSON.stringify(hunk) === JSON.stringify(last)) continue;
    if (last && hunk.from < last.to) return undefined;
    merged.push(lines.slice(last?.to ?? 0, hunk.from), hunk.added);
    last = hunk;
  }
  return [...merged.flat(), ...lines.slice(last?.to ?? 0)].join("\n");
}

export interface Run {
  kind: "same" | "removed" | "added";
  text: string;
}

/** Return each changed passage as runs of words, with the line before and after it. */
export function changedPassages(before: string, after: string): Run[][] {
  const lines = `${before}\n`.split(/(?<=\n)/);
  const hunks = diff(lines, `${after}\n`.split(/(?<=\n)/));
  const words = (passage: string[]) => passage.join("").match(/\s+|\S+/g) ?? [];
  return hunks.map(({ from, to, added }, index) => {
    const old = words(lines.slice(from, to));
    const runs: Run[] = [{ kind: "same", text: lines[from - 1] ?? "" }];
    let position = 0;
    for (const hunk of diff(old, words(added))) {
      runs.push({ kind: "same", text: old.slice(position, hunk.from).join("") });
      runs.push({ kind: "removed", text: old.slice(hunk.from, hunk.to).join("") });
      runs.push({ kind: "added", text: hunk.added.join("") });
      position = hunk.to;
    }
    const isNextContext = hunks[index + 1]?.from === to + 1;
    runs.push({ kind: "same", text: old.slice(position).join("") + (isNextContext ? "" : (lines[to] ?? "")) });
    return runs.filter((run) => run.text);
  });
}
