// Keeps every menu short by moving its rarer items into a "More" submenu.
import { navigation } from "../../i18n/navigation.ts";
import type { MenuItem } from "../Menu.tsx";

/** A menu with up to this many rows shows them all. */
const MAX_UNFOLDED_ROWS = 7;

/** Filter a menu. A removed item passes its separator on to the next one. */
function select(items: MenuItem[], keep: (item: MenuItem) => boolean): MenuItem[] {
  const kept: MenuItem[] = [];
  let apart = false;
  for (const item of items) {
    apart ||= Boolean(item.apart);
    if (!keep(item)) continue;
    kept.push({ ...item, apart });
    apart = false;
  }
  return kept;
}

/** Return the top level of a menu. Destructive items at its end stay last. */
export function shorten(items: MenuItem[], isPhone: boolean): MenuItem[] {
  const visible = select(items, (item) => !item.hidden);
  const folds = ({ fold }: MenuItem) => fold === "always" || (fold === "phone" && isPhone);
  const folded = select(visible, folds);
  if (folded.length < 2 || visible.filter((item) => !item.tile).length <= MAX_UNFOLDED_ROWS) return visible;
  const top = select(visible, (item) => !folds(item));
  const position = top.findLastIndex((item) => !item.bad && !item.fold) + 1;
  const end = top.findIndex((item, index) => index >= position && item.bad);
  return top.toSpliced(end < 0 ? top.length : end, 0, { text: navigation.more, items: folded });
}
