// The layout of a list of messages: the first of each group, of each day, and of the new messages.
import { compare } from "../../../core/api/snowflake.ts";
import type { Id } from "../../../core/api/types.ts";

/** The facts of a message that decide its place in the list. */
export interface Line {
  key: string;
  author: Id;
  /** Differs for each character, and for each of its names and avatars. */
  character?: string;
  at: number;
  /** Midnight of its day, in milliseconds. */
  day: number;
  /** Whether it never joins a group, as system messages and replies. */
  alone: boolean;
  /** Whether this device can't open it. */
  locked?: boolean;
}

export interface Place {
  /** Whether it shows its author. */
  head: boolean;
  /** Midnight of the day that starts here, in milliseconds; null within a day. */
  day: number | null;
  /** Whether it is the first new message. */
  fresh: boolean;
}

const GROUP_MS = 7 * 60_000;

/**
 * Return the place of each line. `newAfter` is the last message that was read; null marks nothing as new.
 *
 * A run of locked lines has one place, that of its first line.
 *
 * A line whose place is the same as in `before` keeps that object, so that its row has nothing to do.
 */
export function placeLines(lines: Line[], newAfter: Id | null, me: Id, before?: Map<string, Place>): Map<string, Place> {
  const places = new Map<string, Place>();
  let last: Line | undefined;
  let marked = newAfter === null;
  for (const line of lines) {
    if (line.locked && last?.locked) continue;
    const day = last?.day === line.day ? null : line.day;
    const pending = line.key.startsWith("~");
    const fresh = !marked && !pending && line.author !== me && compare(line.key, newAfter as Id) > 0;
    if (fresh) marked = true;
    const joins =
      last !== undefined && last.author === line.author && last.character === line.character && line.at - last.at < GROUP_MS && !last.alone && !line.alone && !last.locked;
    const head = !joins || day !== null || fresh;
    const old = before?.get(line.key);
    places.set(line.key, old && old.head === head && old.day === day && old.fresh === fresh ? old : { head, day, fresh });
    last = line;
  }
  return places;
}

/** The rows that are shown, and those that exist. The latter may have more at both ends. */
export interface Rows {
  made: string[];
  shown: string[];
}

/** Return the part of `wanted` that `keys` cover, or undefined if they have nothing in common. */
function cover(keys: readonly string[], wanted: readonly string[]): [number, number] | undefined {
  const all = new Set(wanted);
  const first = keys.find((key) => all.has(key));
  const last = keys.findLast((key) => all.has(key));
  return first === undefined || last === undefined ? undefined : [wanted.indexOf(first), wanted.indexOf(last) + 1];
}

/**
 * Return the next rows on the way from `now` to `wanted`.
 *
 * Making a row and showing it both take time. So a long page of history takes turns: some frames make `make` rows at
 * each end, and another one shows them as soon as there are more than `show`. A list without a common row is shown at
 * once. If `make` is 0, nothing is made ahead, and each frame adds `show` rows. An empty list begins with the newest rows.
 */
export function nextRows(now: Rows, wanted: string[], make: number, show: number): Rows {
  if (!now.shown.length) return { made: wanted.slice(-show), shown: wanted.slice(-show) };
  const seen = cover(now.shown, wanted);
  if (!seen) return { made: wanted, shown: wanted };
  let [from, to] = cover(now.made, wanted) ?? seen;
  const isReady = () => {
    const [above, under] = [seen[0] - from, to - seen[1]];
    return above > show || under > show || (above > 0 && from === 0) || (under > 0 && to === wanted.length);
  };
  if (!make || !isReady()) {
    from = Math.max(0, from - (make || show));
    to = Math.min(wanted.length, to + (make || show));
    if (make) return { made: wanted.slice(from, to), shown: wanted.slice(...seen) };
  }
  // The outermost row waits for its neighbour, which decides whether it shows its author.
  const start = from === 0 || !make ? from : Math.min(from + 1, seen[0]);
  const end = to === wanted.length || !make ? to : Math.max(to - 1, seen[1]);
  return { made: wanted.slice(from, to), shown: wanted.slice(start, end) };
}
