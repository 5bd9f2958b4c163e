// The rules that decide who may read a conversation. The server can remove a reader, but only a member can add one.
import type { Id } from "../api/types.ts";
import {
  acceptedCard,
  addMembers,
  bareCard,
  beginConversation,
  dropMember,
  isMember,
  isSameCard,
  judgeCard,
} from "./contacts.ts";
import { hashSigned, isId, sign, type Signer, verify } from "./signed.ts";
import type { Card, Contacts, Question, Review, Roster } from "./types.ts";

const ROSTER = "hearth.roster.1";

/** Each applied addition stays in the contacts, which a member must not be able to fill. Later ones need a tap. */
export const MAX_APPLIED_ADDITIONS = 100;

/** A conversation by the server's word. */
export interface Claim {
  channel: Id;
  rosters: Roster[];
  members: { user: Id; card: Card | null }[];
  /** The people whom the page shows, or null in the service worker. */
  shown: Id[] | null;
}

/** `at` only makes the hash unique, so that an addition can be repeated after a failure or a restore. */
export function signRoster(
  signer: Signer,
  channel: Id,
  fields: Pick<Roster, "previous" | "members" | "added" | "start">,
  at = 0,
): string {
  const members = fields.members.map(bareCard);
  members.sort((a, b) => (a.user < b.user ? -1 : 1));
  return sign(signer, ROSTER, channel, { ...fields, members, at });
}

export function isCard(value: unknown): value is Card {
  const card = value as Partial<Card> | null;
  return isId(card?.user) && typeof card.key === "string" && typeof card.recipient === "string";
}

/** Return a roster, or null unless one of its members has signed it. */
export async function readRoster(text: string, channel: Id): Promise<Roster | null> {
  const fields = await verify(text, { type: ROSTER, channel });
  if (!fields) return null;
  const { user, key, previous, members, added, start } = fields;
  if (!Array.isArray(members) || !members.every(isCard)) return null;
  if (!Array.isArray(added) || !added.every(isId) || !isId(start)) return null;
  if (previous !== null && typeof previous !== "string") return null;
  if (!members.some((card) => card.user === user && card.key === key)) return null;
  return { hash: hashSigned(text), user, key, previous, members, added, start };
}

export const namesUser = (roster: Roster, user: Id): boolean => roster.members.some((card) => card.user === user);

/** Trust the roster with which this account has entered the conversation. */
function trustFirstRoster(contacts: Contacts, { channel, rosters }: Claim, me: Card): Contacts {
  const ownCards = contacts.cards[me.user] ?? [];
  const namesMe = (roster: Roster) => roster.members.some((card) => ownCards.some((own) => isSameCard(own, card)));
  const first = rosters.find(namesMe) ?? rosters.at(-1);
  return first ? beginConversation(contacts, channel, first.start, first.members, [first.hash]) : contacts;
}

const isApplied = (contacts: Contacts, channel: Id, roster: Roster) =>
  contacts.conversations[channel]?.additions.includes(roster.hash) ?? false;

/** Return whether a roster has left somebody out since their last addition. Naming them again doesn't bring them back. */
function isLeftOut(contacts: Contacts, channel: Id, rosters: Roster[], user: Id): boolean {
  const enteredAt = rosters.findIndex((roster) => isApplied(contacts, channel, roster));
  const addedAt = rosters.findLastIndex((roster) => roster.added.includes(user) && isApplied(contacts, channel, roster));
  return rosters.findLastIndex((roster) => !namesUser(roster, user)) > Math.max(addedAt, enteredAt);
}

/** Return whether a roster's additions count. `chain` leads to it from an applied roster, or is empty. */
function isVouchedFor(contacts: Contacts, channel: Id, roster: Roster, chain: Roster[], me: Card): boolean {
  if (acceptedCard(contacts, roster.user)?.key !== roster.key) return false;
  if (roster.user === me.user) return true;
  if ((contacts.conversations[channel]?.additions.length ?? 0) > MAX_APPLIED_ADDITIONS) return false;
  return chain.length > 0 && isMember(contacts, channel, roster.user) && !isLeftOut(contacts, channel, chain, roster.user);
}

function applyAdditions(contacts: Contacts, { channel, rosters }: Claim, me: Card): Contacts {
  // The chain shows that an addition is newer than this account's entry, and not a replay from before it.
  let chain: Roster[] = [];
  for (const roster of rosters) {
    if (chain.at(-1)?.hash !== roster.previous) chain = [];
    if (roster.added.length && isVouchedFor(contacts, channel, roster, chain, me)) {
      const cards = roster.members.filter((card) => roster.added.includes(card.user));
      contacts = addMembers(contacts, channel, cards, roster.hash);
    }
    if (chain.length || isApplied(contacts, channel, roster)) chain.push(roster);
  }
  return contacts;
}

function applyDepartures(contacts: Contacts, { channel, rosters, members }: Claim): Contacts {
  for (const user of Object.keys(contacts.conversations[channel]?.members ?? {})) {
    const isListed = members.some((member) => member.user === user);
    if (!isListed || isLeftOut(contacts, channel, rosters, user)) contacts = dropMember(contacts, channel, user);
  }
  return contacts;
}

/** Return the question that a person's card raises, if any. */
export function questionCard(contacts: Contacts, user: Id, card: Card | null): Question[] {
  if (!isCard(card) || card.user !== user) return [{ kind: "missing", user }];
  const verdict = judgeCard(contacts, card);
  if (verdict === "changed") return [{ kind: "changed", user, card }];
  return verdict === "stale" ? [{ kind: "stale", user }] : [];
}

/** Judge the server's claim. Return the review, and the contacts with everything that needed no tap. */
export function decide(before: Contacts, claim: Claim, me: Card): Review & { contacts: Contacts } {
  const { channel, rosters, members, shown } = claim;
  const isKnown = channel in before.conversations;
  const others = members.filter(({ user }) => user !== me.user);

  // A reader whom the person can't see must be neither trusted nor written to.
  const unlisted = others.filter(({ user }) => (shown ? !shown.includes(user) : !isKnown));
  const questions: Question[] = unlisted.map(({ user }) => ({ kind: "unlisted", user }));
  if (!members.some(({ card }) => isSameCard(card, me))) questions.push({ kind: "own", user: me.user });
  if (unlisted.length) return { contacts: before, rosters, readers: [me], questions };

  let contacts = isKnown ? before : trustFirstRoster(before, claim, me);
  contacts = applyAdditions(contacts, claim, me);
  contacts = applyDepartures(contacts, claim);

  const readers = [me];
  const strangers: Question[] = [];
  for (const { user, card } of others) {
    questions.push(...questionCard(contacts, user, card));
    if (card?.user !== user) continue;
    const isStranger = channel in contacts.conversations && !isMember(contacts, channel, user);
    if (isStranger) strangers.push({ kind: "added", user, card });
    readers.push(card);
  }
  // Cards come first, because a member's new key may have signed the addition.
  return { contacts, rosters, readers, questions: questions.length ? questions : strangers };
}
