// The texts of an account's keyring and contacts. A thief of the DM key can write them too, and must not be able to block a new key.
import { identityToRecipient } from "age-encryption";
import { isCard } from "./roster.ts";
import { isId } from "./signed.ts";
import type { Card, Contacts, KnownCard, KnownConversation } from "./types.ts";

/** Identities without a card, which the server forgets in a restore. Each one slows down reading. */
const MAX_UNLISTED_IDENTITIES = 10;

/** The server stores 1 MB. */
export const MAX_CONTACTS_BYTES = 900_000;

/** Far more arrivals and departures than anybody makes, with room to keep counting. */
const MAX_COUNTER = 2 ** 32;

/** The `age` command reads this as an identity file. */
export const keyringText = (identities: string[]): string => ["# hearth.keyring.1", ...identities, ""].join("\n");

/** Return a keyring's identities, or undefined for another text. */
export function readKeyring(text: string): string[] | undefined {
  if (!text.startsWith(keyringText([]))) return undefined;
  return text.match(/^AGE-SECRET-KEY-1\S+/gm) ?? [];
}

/** Return the offered identities that a device or a keyring should add to the ones it holds. */
export async function selectIdentities(offered: string[], held: string[], cards: Card[]): Promise<string[]> {
  const listed: string[] = [];
  const unlisted: string[] = [];
  for (const identity of new Set(offered)) {
    if (held.includes(identity)) continue;
    const recipient = await identityToRecipient(identity).catch(() => null);
    if (cards.some((card) => card.recipient === recipient)) listed.push(identity);
    else if (recipient) unlisted.push(identity);
  }
  const room = cards.length + MAX_UNLISTED_IDENTITIES - held.length - listed.length;
  return [...listed, ...unlisted.slice(0, Math.max(0, room))];
}

function isRecord<T>(value: Record<string, T> | undefined, isValid: (item: T, id: string) => boolean): boolean {
  return value instanceof Object && Object.entries(value).every(([id, item]) => isId(id) && isValid(item, id));
}

function areCards(cards: KnownCard[], user: string): boolean {
  return cards.length > 0 && cards.every((card) => isCard(card) && card.user === user && Number.isFinite(card.retiredAt ?? 0));
}

function isConversation({ start, members, additions }: KnownConversation): boolean {
  const isCounter = (count: number) => Number.isInteger(count) && count >= 0 && count <= MAX_COUNTER;
  return isId(start) && isRecord(members, isCounter) && additions.every((hash) => typeof hash === "string");
}

/** Return the contacts in a text, or undefined unless they are well-formed. */
export function readContacts(text: string): Contacts | undefined {
  try {
    const { cards, conversations } = JSON.parse(text) as Contacts;
    return isRecord(cards, areCards) && isRecord(conversations, isConversation) ? { cards, conversations } : undefined;
  } catch {
    return undefined;
  }
}

export function fitsInFile(contacts: Contacts): boolean {
  return new TextEncoder().encode(JSON.stringify(contacts)).length <= MAX_CONTACTS_BYTES;
}
