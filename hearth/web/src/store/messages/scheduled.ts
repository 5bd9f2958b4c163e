// The person's messages that the server sends later. Loaded after the first channel is on screen.
import { createStore, reconcile } from "solid-js/store";
import { wordsOf } from "../../core/api/refusals.ts";
import type { Attachment, Character, Id, StickerItem } from "../../core/api/types.ts";
import type { Sealed } from "../../core/e2ee/types.ts";
import { addStore } from "../index.ts";

export interface ScheduledMessage {
  id: Id;
  channel_id: Id;
  scheduled_at: string;
  content: string;
  reply_to: Id | null;
  ping: boolean;
  /** Why the server could not send it. */
  error: { code: number; message: string } | null;
  attachments: Attachment[];
  sticker_items: StickerItem[];
  character?: Character;
  sealed?: Sealed;
}

/** `list` is null until it was loaded. */
const [scheduled, setScheduled] = createStore<{ list: ScheduledMessage[] | null }>({ list: null });
export { scheduled };

let changes = 0;
/** Return the number of events about scheduled messages. */
export const scheduledChanges = (): number => changes;

const byTime = (all: ScheduledMessage[]) => all.sort((a, b) => Date.parse(a.scheduled_at) - Date.parse(b.scheduled_at));

export function noteScheduled(list: ScheduledMessage[]): void {
  setScheduled("list", reconcile(byTime([...list])));
}

/** Return why a message was not sent, in words for people. */
export function reasonOf(one: ScheduledMessage): string {
  return one.error ? wordsOf(one.error.code, one.error.message) : "";
}

/** Messages that were sent or deleted. The answer to an earlier change may arrive later, and must not bring them back. */
const gone = new Set<Id>();

function put(d: ScheduledMessage): void {
  if (gone.has(d.id)) return;
  changes += 1;
  if (scheduled.list) noteScheduled([...scheduled.list.filter((one) => one.id !== d.id), d]);
}

addStore({
  reducers: {
    READY: () => setScheduled("list", null),
    SCHEDULED_MESSAGE_UPDATE: put,
    SCHEDULED_MESSAGE_REFUSED: put,
    SCHEDULED_MESSAGE_DELETE(d: { id: Id }) {
      gone.add(d.id);
      changes += 1;
      setScheduled("list", (all) => all?.filter((one) => one.id !== d.id) ?? null);
    },
  },
});
