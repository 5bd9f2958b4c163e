// The browser's copy of what the client last knew, for days without a server. One record, of one person.
//
// Channels that were saved since that record have records of their own, which the next complete copy replaces.
import type { Id } from "../../core/api/types.ts";
import { objectStore } from "./database.ts";
import { KNOWN } from "./kept.ts";
import type { Rule } from "../../core/moderation/retention/rules.ts";

const STORE = "known";

export interface Known {
  userId: Id;
  /** Time of the last contact with the server, in milliseconds since 1970. */
  at: number;
  /** Communities, channels and people as JSON, in the form of the event READY. */
  world: string;
  /** Messages as JSON, the channel visited last first. */
  channels: { id: Id; atStart: boolean; gapAfter?: Id; messages: string; rules?: Rule[]; isPrefetched?: boolean }[];
}

interface ChannelRecord extends Pick<Known, "userId" | "at"> {
  channel: Known["channels"][number];
}

/** Return the size of a copy in characters. */
export const lengthOf = (known: Known): number => known.channels.reduce((sum, one) => sum + one.messages.length, known.world.length);

/** Without a database, or without room, nothing can be read offline. */
const run = objectStore(KNOWN, STORE);

export async function readKnown(): Promise<Known | undefined> {
  // The copy's key is a number, so it comes before the channels' IDs.
  const [known, ...records] = (await run("readonly", (store) => store.getAll() as IDBRequest<[Known?, ...ChannelRecord[]]>)) ?? [];
  if (!known?.world) return undefined;
  for (const { channel } of records.filter(({ userId }) => userId === known.userId).sort((a, b) => a.at - b.at)) known.channels = [channel, ...known.channels.filter(({ id }) => id !== channel.id)];
  return known;
}

/** Replace the copy, if `still` returns true at the moment of writing. */
export async function keepKnown(known: Known, still: () => boolean): Promise<void> {
  await run("readwrite", (store) => (still() ? store.clear() && store.put(known, 0) : null));
}

/** Add or replace one channel of the copy, on the same condition. */
export async function keepChannel(record: ChannelRecord, still: () => boolean): Promise<void> {
  await run("readwrite", (store) => (still() ? store.put(record, record.channel.id) : null));
}
