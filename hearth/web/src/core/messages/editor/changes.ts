// Applies the insertions and removals of a formatting command to a text and its selection.
import type { Edit } from "./format.ts";
import { type Range, replaceRanges } from "./syntax.ts";

/** Removes its range, or inserts its text. */
export interface Change extends Range {
  text: string;
}

export const ESCAPE = "\\";

export const removal = (from: number, to: number): Change => ({ from, to, text: "" });
export const insertion = (at: number, text: string): Change => ({ from: at, to: at, text });

/** Marks at the selection's edges end up outside it. An escape stays with its character. */
export function applyChanges(text: string, changes: Change[], selection: Range): Edit {
  const sorted = changes.toSorted((a, b) => a.from - b.from || a.to - b.to);
  const move = (position: number) => {
    let moved = position;
    for (const change of sorted) {
      const isMarkAtStart = change.from === position && position === selection.from && change.text !== ESCAPE;
      if (change.from < position) moved += change.text.length - (Math.min(change.to, position) - change.from);
      else if (isMarkAtStart) moved += change.text.length;
    }
    return moved;
  };
  const removals = sorted.filter((change) => !change.text);
  return {
    text: replaceRanges(text, sorted, (change) => change.text),
    stripped: replaceRanges(text, removals, () => ""),
    from: move(selection.from),
    to: move(selection.to),
  };
}
