// The data of encrypted DMs. See docs/develop/design/encrypted-dms.md.
import { Refusal } from "../api/refusal.ts";
import { KEYS_CHANGED } from "../api/schema.ts";
import type { Id } from "../api/types.ts";

/** A person's public keys: `key` verifies their signatures, and `recipient` encrypts to them. */
export interface Card {
  user: Id;
  key: string;
  recipient: string;
}

export interface KnownCard extends Card {
  retiredAt?: number;
}

export interface KnownConversation {
  /** Plain messages up to this one predate the encryption. */
  start: Id;
  /** Counts each person's arrivals and departures, so an odd number means a member, and the higher number is newer. */
  members: Record<Id, number>;
  /** The hashes of the first trusted roster, and of those whose additions were applied. A replay must not apply them again. */
  additions: string[];
}

/** The cards and members that a person has accepted. Their devices merge these, and never go back. */
export interface Contacts {
  cards: Record<Id, KnownCard[]>;
  conversations: Record<Id, KnownConversation>;
}

/** The secrets and decisions that one device stores for one account. */
export interface KeyState {
  dmKey: string | null;
  /** A key that the server may already have. It is stored first, because the response can be lost. */
  pendingKey?: string;
  /** Whether the person has shown that they have a copy of `dmKey`. */
  isSaved: boolean;
  /** The hash of a card whose key an intruder may know. Until it's replaced, the page asks for that. */
  exposedCard?: string | null;
  /** The age identities of all DM keys so far. */
  identities: string[];
  contacts: Contacts;
}

export interface KeyStore {
  read(): KeyState;
  /** Store the state, or throw. */
  write(state: KeyState): void;
}

/**
 * `none`: the account has no key. `locked`: this device lacks it. `outdated`: another key has replaced this device's.
 * `unpublished`: the server has lost this device's key, as in a restore.
 */
export type KeyStatus = "none" | "locked" | "ready" | "outdated" | "unpublished";

/** Send a request to the API, and throw a `Refusal` if it fails. */
export type Call = <T>(method: string, path: string, body?: object) => Promise<T>;

export interface Roster {
  hash: string;
  /** The signer, and their key. */
  user: Id;
  key: string;
  previous: string | null;
  members: Card[];
  /** The people whom the signer has let in with a tap. */
  added: Id[];
  start: Id;
}

/**
 * A reason not to send. A tap settles the first two: no member vouches for a reader, or a card has changed.
 *
 * `missing`: somebody has no card. `stale`: the server offers a retired one. `own`: this device lacks the current key.
 * `unlisted`: the page doesn't show a reader yet.
 */
export type Question =
  { kind: "added" | "changed"; user: Id; card: Card } | { kind: "missing" | "stale" | "own" | "unlisted"; user: Id };

/** A conversation as this device judges it. */
export interface Review {
  /** The validly signed rosters, oldest first. */
  rosters: Roster[];
  /** The cards that a message would go to, once no question is left. */
  readers: Card[];
  questions: Question[];
}

/** The fields of a message that its author chooses. */
export interface Draft {
  /** Unique for the author, and the same in every attempt and revision. */
  id: string;
  at: number;
  content: string;
  /** The reader must validate these, because any member can write anything. */
  files: unknown[];
  stickers: Id[];
  reply: string | null;
  revision: number;
}

export interface MessageBody extends Draft {
  key: string;
  /** The roster that the first revision went to. */
  roster: string;
}

/** The result of opening a message. `locked` means that this device has none of its readers' keys. */
export type Sealed = { status: "open"; body: MessageBody; signed: string } | { status: "locked" | "invalid" };

/** Sending has to wait for a tap or for somebody's key. */
export class Doubt extends Error {
  readonly questions: Question[];

  constructor(questions: Question[]) {
    super(`unsettled readers: ${questions.map(({ kind }) => kind).join(", ")}`);
    this.questions = questions;
  }
}

const MAX_ATTEMPTS = 5;

/** Repeat `work` while the server says that a card, key file or roster has changed. */
export async function retryConflicts<T>(work: (isRetry: boolean) => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work(attempt > 1);
    } catch (error) {
      const isConflict = error instanceof Refusal && error.code === KEYS_CHANGED;
      if (!isConflict || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
