// Finds the place of each row. A row hears only of changes of its own place, because there are hundreds of rows.
import { type Accessor, createComputed, createMemo, createSignal, onCleanup, untrack } from "solid-js";
import { sentMs } from "../../../core/api/snowflake.ts";
import { dayOf } from "../../../core/time/time.ts";
import { type Character, type Id, isWebhook, MessageFlag } from "../../../core/api/types.ts";
import { messages } from "../../../store/messages/messages.ts";
import { outgoingIn } from "../../../store/messages/outbox.ts";
import { isKeptUnread } from "../../../store/notifications/reads.ts";
import { myId } from "../../../store/users/session.ts";
import { type Line, type Place, placeLines } from "./rows.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";

export interface Places {
  /** The first new message, if it is shown. */
  first: Accessor<string | null>;
  /** Return the place of a row. Call this once in each row. */
  of: (key: string) => Accessor<Place | undefined>;
}

const groupOf = (character?: Character) => character && `${character.id} ${character.avatar} ${character.name}`;

export const isLocked = (key: string): boolean => messages[key]?.sealed?.status === "locked";

export function rowPlaces(channelId: Id, shown: Accessor<string[]>, newAfter: Accessor<Id | null>): Places {
  /** The facts of messages never change, so each is read once. */
  let lines = new Map<string, Line>();
  const lineOf = (key: string): Line | undefined => {
    if (key.startsWith("~")) {
      const one = outgoingIn(channelId).find((each) => `~${each.nonce}` === key);
      return one && { key, author: myId(), character: groupOf(one.character), at: one.at, day: dayOf(one.at), alone: one.replyTo !== undefined };
    }
    const message = untrack(() => messages[key]);
    if (!message) return undefined;
    const at = sentMs(message);
    // An ephemeral message is never unread, like the person's own.
    if (message.flags & MessageFlag.EPHEMERAL) return { key, author: myId(), at, day: dayOf(at), alone: true };
    // A webhook with another name or picture begins a new group.
    const { id, username, avatar } = message.author;
    // A post's answer shows under its first message, which has the post's ID.
    const alone = message.type !== 0 || Boolean(message.moved ?? message.encryption) || key === channelId;
    return { key, author: isWebhook(message.author) ? `${id} ${avatar} ${username}` : id, character: groupOf(message.character), at, day: dayOf(at), alone };
  };
  const places = createMemo<Map<string, Place>>((before) => {
    const next = new Map<string, Line>();
    for (const key of shown()) {
      const line = lines.get(key) ?? lineOf(key);
      if (line) next.set(key, line);
    }
    lines = next;
    // An older key can unlock a message later.
    const withLock = (line: Line) => ({ ...line, locked: isLocked(line.key) });
    const all = isEncrypted(channelId) ? [...next.values()].map(withLock) : [...next.values()];
    return placeLines(all, newAfter(), isKeptUnread(channelId) ? "" : myId(), before);
  });
  const rows = new Map<string, (place: Place | undefined) => void>();
  createComputed<Map<string, Place>>((before) => {
    const now = places();
    for (const [key, tell] of rows) if (now.get(key) !== before?.get(key)) tell(now.get(key));
    return now;
  });
  return {
    first: createMemo(() => [...places()].find(([, one]) => one.fresh)?.[0] ?? null),
    of: (key) => {
      const [place, setPlace] = createSignal(untrack(places).get(key));
      rows.set(key, setPlace);
      onCleanup(() => rows.get(key) === setPlace && rows.delete(key));
      return place;
    },
  };
}
