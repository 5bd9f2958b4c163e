// Lists of names and days of activity in words.
import type { Id } from "../../../core/api/types.ts";
import { relative } from "../../../core/time/time.ts";
import { desk } from "../../../i18n/desk.ts";
import { language } from "../../../i18n/index.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { now } from "../../../store/time/clock.ts";

const DAY_MS = 86_400_000;
/** Maximum names in a sentence. */
const MOST_NAMES = 20;

const list = new Intl.ListFormat(language);

export const listed = (words: string[]): string => list.format(words);

/** "Ann, Bob and 3 more". `count` is the number of all people, if `ids` are only the first. */
export function namesOf(guildId: Id, ids: Id[], count = ids.length): string {
  const names = ids.slice(0, MOST_NAMES).map((id) => nameIn(guildId, id));
  return listed(count > names.length ? [...names, desk.act.andMore({ count: count - names.length })] : names);
}

/** "today", "3 days ago", for a date in UTC. */
export function daysAgo(date: string): string {
  return relative.format(Math.min(0, Date.parse(date) / DAY_MS - Math.floor(now() / DAY_MS)), "day");
}
