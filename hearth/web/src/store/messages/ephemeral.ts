// Messages that only this person sees. They are in no page of history, and last until the window closes.
import { createSignal } from "solid-js";
import { createStore } from "solid-js/store";
import { compare } from "../../core/api/snowflake.ts";
import type { Id, Message } from "../../core/api/types.ts";
import type { Reducers } from "../events.ts";
import { forget, put, type Stretch } from "./messages.ts";
import { myId } from "../users/session.ts";

/** Maximum ephemeral messages per channel. */
const MOST = 50;

const [ephemeral, setEphemeral] = createStore<Record<Id, Id[]>>({});
let reader: Id | undefined;

/** Whether the user has started an interaction. The parts that show interactions wait for that. */
const [interacting, setInteracting] = createSignal(false);
export { interacting, setInteracting };

/** Return the IDs of a loaded part of history with the ephemeral messages that belong between them. */
export function withEphemeral(channelId: Id, ids: Id[], stretch?: Stretch): Id[] {
  const { atStart, atEnd } = stretch ?? {};
  const inside = (id: Id) => (atStart || compare(id, ids[0] ?? id) >= 0) && (atEnd || compare(id, ids.at(-1) ?? id) <= 0);
  const own = ephemeral[channelId]?.filter(inside);
  return own?.length ? [...ids, ...own].sort(compare) : ids;
}

function keep(channelId: Id, ids: Id[]): void {
  const dropped = ephemeral[channelId]?.filter((id) => !ids.includes(id)) ?? [];
  setEphemeral(channelId, ids);
  forget(dropped);
}

export function dismissMessage({ id, channel_id }: { id: Id; channel_id: Id }): void {
  const ids = ephemeral[channel_id];
  if (ids?.includes(id)) keep(channel_id, ids.filter((one) => one !== id));
}

export const reducers: Reducers = {
  READY() {
    if (reader !== myId()) for (const channelId of Object.keys(ephemeral)) keep(channelId, []);
    reader = myId();
  },
  EPHEMERAL_MESSAGE_CREATE(d: Message) {
    put([d]);
    keep(d.channel_id, [...new Set([...(ephemeral[d.channel_id] ?? []), d.id])].slice(-MOST));
  },
  MESSAGE_DELETE: dismissMessage,
};
