// Replaces the messages of encrypted conversations in a response or an event, before any store sees them.
import { batch, createEffect, createMemo, createRoot, on } from "solid-js";
import { unwrap } from "solid-js/store";
import { compare } from "../../core/api/snowflake.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { INVALID, replyName, showPlain, showSealed, signedContent } from "../../core/e2ee/messages.ts";
import type { Sealed } from "../../core/e2ee/types.ts";
import { isEncrypted, keyState } from "../../store/e2ee/keys.ts";
import { channels } from "../../store/guilds/channels.ts";
import { apply } from "../../store/index.ts";
import { forget, messages } from "../../store/messages/messages.ts";
import { myId } from "../../store/users/session.ts";
import { users } from "../../store/users/users.ts";
import type { Found } from "./finding.ts";
import { openEnvelopes, retryOpening } from "./opener.ts";

/** For each channel and signed name, the first message that had it, and its highest revision if it was edited. */
const seen = new Map<string, { id: Id; edited?: Sealed }>();
/** The oldest encrypted message that this page has seen of each channel. */
const oldestSealed = new Map<Id, Id>();
/** The messages that another key may open, by ID. */
const locked = new Map<Id, Found>();

const revisionOf = (sealed?: Sealed) => (sealed?.status === "open" ? sealed.body.revision : -1);

/** Return the ID after which no message may be plain. The signed start may be unknown yet, or too late: the server proposed it. */
function startOf(channel: Id): Id | undefined {
  const limits = [keyState().contacts.conversations[channel]?.start, oldestSealed.get(channel)];
  return limits.filter((id) => id !== undefined).toSorted(compare)[0];
}

/** Return what to show of an opened message: nothing of a repeat or a substitute, and never an earlier revision. */
function withoutReplay(message: Message, sealed: Sealed): Sealed {
  if (sealed.status !== "open") return sealed;
  const name = replyName({ ...message, sealed });
  const stored = unwrap(messages)[message.id];
  if (stored?.sealed?.status === "open" && replyName(stored) !== name) return INVALID;
  const key = `${message.channel_id} ${name}`;
  const first = seen.get(key) ?? { id: message.id };
  if (first.id !== message.id) return INVALID;
  let newest: Sealed = sealed;
  for (const known of [first.edited, stored?.sealed]) if (known && revisionOf(known) > revisionOf(newest)) newest = known;
  // The store changes its objects in place.
  seen.set(key, { id: message.id, edited: revisionOf(newest) > 0 ? structuredClone(newest) : undefined });
  return newest === sealed ? sealed : structuredClone(newest);
}

function show({ message, isScheduled }: Found, sealed: Sealed | undefined): object {
  // A plain one predates the encryption. The server holds it back, and its author can encrypt it.
  if (isScheduled) return { ...message, character: undefined, ...(sealed && signedContent(message, sealed)) };
  if (!sealed) return { ...showPlain(message, startOf(message.channel_id)) };
  const ids = [myId(), ...(channels[message.channel_id]?.recipient_ids ?? [])];
  const people = ids.flatMap((id) => unwrap(users)[id] ?? []).map((user) => ({ ...user }));
  // An update comes without the quote.
  const { referenced_message = unwrap(messages)[message.id]?.referenced_message } = message;
  return showSealed({ ...message, referenced_message }, withoutReplay(message, sealed), people);
}

/** Replace each message with what may be shown of it. Those without a result have no ciphertext. */
function showAll(found: Found[], results: Map<Found, Sealed>): void {
  // Of two copies the older one counts, and a quote is older than its reply.
  for (const one of found.toSorted((a, b) => compare(a.message.id, b.message.id))) {
    const { message } = one;
    const sealed = results.get(one);
    // Quotes and updates come without a quote of their own.
    if (sealed?.status === "locked")
      locked.set(message.id, { ...one, message: { ...locked.get(message.id)?.message, ...message } });
    else locked.delete(message.id);
    const isOldest = sealed && !one.isScheduled && compare(message.id, oldestSealed.get(message.channel_id) ?? message.id) <= 0;
    if (isOldest) oldestSealed.set(message.channel_id, message.id);
    // The store would merge a plain message into the signed one.
    const stored = unwrap(messages)[message.id];
    if (sealed && stored && !stored.sealed) forget([message.id]);
    const shown = show(one, sealed);
    for (const name of Object.keys(message)) delete message[name as keyof Message];
    Object.assign(message, shown);
  }
}

/** Open messages in place. If this throws, nothing has changed, and it can be called again. */
export async function openAll(found: Found[]): Promise<void> {
  const sealed = found.filter(({ message }) => message.ciphertext);
  const envelopes = sealed.map(({ message, isScheduled }) => ({
    ciphertext: message.ciphertext ?? "",
    channel: message.channel_id,
    user: isScheduled ? myId() : message.author.id,
  }));
  const { identities } = keyState();
  const results = await openEnvelopes(envelopes, identities);
  // An unlock or a logout has come in between.
  if (keyState().identities.join() !== identities.join()) return openAll(found);
  const starts = () => sealed.map(({ message }) => startOf(message.channel_id)).join();
  const before = starts();
  showAll(found, new Map(sealed.map((one, index) => [one, results[index] ?? INVALID])));
  if (starts() !== before) recheckPlain();
}

async function reopenLocked(): Promise<void> {
  const reader = myId();
  const copies = new Map([...locked].map(([id, one]) => [id, { ...one, message: { ...one.message } }]));
  for (const { message } of copies.values()) {
    const quote = copies.get(message.referenced_message?.id ?? "");
    if (quote) message.referenced_message = quote.message;
  }
  await retryOpening(
    () => openAll([...copies.values()]),
    () => reader === myId(),
  );
  if (reader !== myId()) return;
  batch(() => {
    for (const [id, { message, isScheduled }] of copies) {
      if (locked.has(id)) continue;
      if (isScheduled) apply("SCHEDULED_MESSAGE_UPDATE", message);
      else apply("MESSAGE_UPDATE", { ...structuredClone(message), pinned: messages[id]?.pinned ?? message.pinned });
    }
  });
}

/** Check the plain messages that were loaded before this device knew where their conversation's encryption starts. */
function recheckPlain(): void {
  for (const message of Object.values(unwrap(messages))) {
    if (message.sealed || !isEncrypted(message.channel_id)) continue;
    const shown = showPlain(message, startOf(message.channel_id));
    if (JSON.stringify(shown) === JSON.stringify(message)) continue;
    // An update only overwrites the fields that it has.
    const erased = Object.fromEntries(Object.keys(message).map((name) => [name, undefined]));
    apply("MESSAGE_UPDATE", { ...erased, ...shown });
  }
}

createRoot(() => {
  const reader = createMemo(myId);
  const identities = createMemo(() => keyState().identities.join());
  const starts = createMemo(() =>
    Object.values(keyState().contacts.conversations)
      .map(({ start }) => start)
      .join(),
  );
  createEffect(on(reader, () => [seen, oldestSealed, locked].forEach((map) => map.clear()), { defer: true }));
  createEffect(on(identities, () => void reopenLocked(), { defer: true }));
  createEffect(on(starts, recheckPlain, { defer: true }));
});
