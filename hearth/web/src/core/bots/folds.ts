// Decides which items of a message's collapsibles are open after the bot has edited it.
import type { CollapsibleItem } from "./components.ts";

/** Unrelated labels share a letter or two by chance. */
const MIN_SIMILARITY = 0.3;

/** The state of an item for one reader. `expanded` is the default that the bot sent. */
export interface Fold {
  label: string;
  expanded: boolean;
  isOpen: boolean;
}

/** Return the number of characters at the start of two texts that are equal. */
function countShared(first: string[], second: string[]): number {
  const index = first.findIndex((char, at) => char !== second[at]);
  return index < 0 ? first.length : index;
}

/** Rate two labels from 1 if they are equal down to 0 if they have little in common. Bots often update a counter in one. */
function similarity(before: string, after: string): number {
  if (before === after) return 1;
  const [first, second] = [before.split(""), after.split("")];
  const shared = countShared(first, second) + countShared(first.toReversed(), second.toReversed());
  const share = Math.min(shared, first.length, second.length) / (Math.max(first.length, second.length) + 1);
  return share < MIN_SIMILARITY ? 0 : share;
}

/** Return a fold for each item. Items have no IDs, so they are recognized by their label, or else by their order. */
export function matchFolds(before: Fold[], items: CollapsibleItem[]): Fold[] {
  const pairs = items.flatMap((item, index) =>
    before.map((fold) => ({ index, fold, score: similarity(fold.label, item.label) })),
  );
  const matched = new Map<number, Fold>();
  const unmatched = new Set(before);
  for (const { index, fold } of pairs.toSorted((a, b) => b.score - a.score)) {
    if (!matched.has(index) && unmatched.delete(fold)) matched.set(index, fold);
  }
  return items.map(({ label, expanded = false }, index) => {
    const fold = matched.get(index);
    if (fold?.label === label) return fold;
    // Another label may also be another item, which the bot wants to show.
    const isOpen = Boolean(fold?.isOpen) || (expanded && !fold?.expanded);
    return { label, expanded, isOpen };
  });
}
