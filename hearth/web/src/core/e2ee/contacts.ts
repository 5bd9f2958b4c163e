// Changes to a person's contacts. Each one only adds or raises values, so devices can merge in any order.
import { compare } from "../api/snowflake.ts";
import type { Id } from "../api/types.ts";
import type { Card, Contacts, KeyState, KnownCard, KnownConversation } from "./types.ts";

export const NO_CONTACTS: Contacts = { cards: {}, conversations: {} };
export const NO_KEYS: KeyState = { dmKey: null, isSaved: false, identities: [], contacts: NO_CONTACTS };

export function isSameCard(a: Card | null | undefined, b: Card): boolean {
  return a?.user === b.user && a.key === b.key && a.recipient === b.recipient;
}

/** Drop the other fields of somebody's copy of a card. One with `retiredAt` would retire the real card. */
export const bareCard = ({ user, key, recipient }: Card): Card => ({ user, key, recipient });

export const union = (a: string[], b: string[]): string[] => [...new Set([...a, ...b])].toSorted();

function mergeRecords<T>(a: Record<Id, T>, b: Record<Id, T>, merge: (a: T, b: T) => T): Record<Id, T> {
  // Sorted keys make equal contacts equal as text.
  const entries = union(Object.keys(a), Object.keys(b)).map((id) => {
    const [first, second] = [a[id], b[id]];
    return [id, merge((first ?? second) as T, (second ?? first) as T)];
  });
  return Object.fromEntries(entries) as Record<Id, T>;
}

function mergeCards(a: KnownCard[], b: KnownCard[]): KnownCard[] {
  const groups = Map.groupBy([...a, ...b], (card) => `${card.key} ${card.recipient}`);
  return [...groups.keys()].toSorted().map((name) => {
    const copies = groups.get(name) as [KnownCard, ...KnownCard[]];
    const { user, key, recipient } = copies[0];
    const times = copies.flatMap((card) => card.retiredAt ?? []);
    return { user, key, recipient, retiredAt: times.length ? Math.min(...times) : undefined };
  });
}

function mergeConversations(a: KnownConversation, b: KnownConversation): KnownConversation {
  return {
    start: compare(a.start, b.start) < 0 ? a.start : b.start,
    members: mergeRecords(a.members, b.members, Math.max),
    additions: union(a.additions, b.additions),
  };
}

export function mergeContacts(a: Contacts, b: Partial<Contacts>): Contacts {
  return {
    cards: mergeRecords(a.cards, b.cards ?? {}, mergeCards),
    conversations: mergeRecords(a.conversations, b.conversations ?? {}, mergeConversations),
  };
}

/** Return whether `contacts` already has everything in `more`. */
export function includesContacts(contacts: Contacts, more: Contacts): boolean {
  return JSON.stringify(mergeContacts(contacts, more)) === JSON.stringify(mergeContacts(contacts, {}));
}

/** Return a person's accepted card. They have none if two devices have accepted different ones. */
export function acceptedCard(contacts: Contacts, user: Id): Card | undefined {
  const live = contacts.cards[user]?.filter((card) => card.retiredAt === undefined) ?? [];
  return live.length === 1 ? live[0] : undefined;
}

export function judgeCard(contacts: Contacts, card: Card): "accepted" | "first" | "changed" | "stale" {
  const known = contacts.cards[card.user];
  if (!known) return "first";
  if (isSameCard(acceptedCard(contacts, card.user), card)) return "accepted";
  const isRetired = known.some((other) => isSameCard(other, card) && other.retiredAt !== undefined);
  return isRetired ? "stale" : "changed";
}

/** Accept a card, and retire its owner's others. A retired card never returns. */
export function acceptCard(contacts: Contacts, card: Card, now: number): Contacts {
  if (judgeCard(contacts, card) === "stale") return contacts;
  const others = contacts.cards[card.user]?.filter((other) => !isSameCard(other, card)) ?? [];
  const retired = others.map((other) => ({ ...other, retiredAt: now }));
  return mergeContacts(contacts, { cards: { [card.user]: [...retired, bareCard(card)] } });
}

/** Accept the cards of people who have none yet. */
export function trustFirstCards(contacts: Contacts, cards: Card[]): Contacts {
  const first = cards.filter((card) => !contacts.cards[card.user]);
  return mergeContacts(contacts, { cards: Object.fromEntries(first.map((card) => [card.user, [bareCard(card)]])) });
}

/** Return why a message's signing key is doubtful, if it is. */
export function judgeSigner(contacts: Contacts, user: Id, key: string, sentAt: number): "unaccepted" | "retired" | null {
  const cards = contacts.cards[user]?.filter((card) => card.key === key) ?? [];
  if (!cards.length) return "unaccepted";
  return cards.some((card) => sentAt <= (card.retiredAt ?? Infinity)) ? null : "retired";
}

export function isMember(contacts: Contacts, channel: Id, user: Id): boolean {
  return (contacts.conversations[channel]?.members[user] ?? 0) % 2 === 1;
}

/** Record that a conversation is encrypted, and trust its members. */
export function beginConversation(contacts: Contacts, channel: Id, start: Id, cards: Card[], additions: string[]): Contacts {
  const members = Object.fromEntries(cards.map((card) => [card.user, 1]));
  return mergeContacts(trustFirstCards(contacts, cards), { conversations: { [channel]: { start, members, additions } } });
}

/** Apply a roster's additions, once. */
export function addMembers(contacts: Contacts, channel: Id, cards: Card[], rosterHash: string): Contacts {
  const known = contacts.conversations[channel];
  if (!known || known.additions.includes(rosterHash)) return contacts;
  const members: Record<Id, number> = {};
  for (const { user } of cards) {
    // A member who is added again has left in between, which another device may have counted.
    const steps = isMember(contacts, channel, user) ? 2 : 1;
    members[user] = (known.members[user] ?? 0) + steps;
  }
  const conversation = { ...known, members, additions: [rosterHash] };
  return mergeContacts(trustFirstCards(contacts, cards), { conversations: { [channel]: conversation } });
}

export function dropMember(contacts: Contacts, channel: Id, user: Id): Contacts {
  const known = contacts.conversations[channel];
  if (!known || !isMember(contacts, channel, user)) return contacts;
  const members = { [user]: (known.members[user] ?? 0) + 1 };
  return mergeContacts(contacts, { conversations: { [channel]: { ...known, members } } });
}
