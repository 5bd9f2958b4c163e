// Sending to an encrypted conversation: reviews its readers, keeps its roster current, and encrypts.
import type { Id } from "../api/types.ts";
import type { Account } from "./account.ts";
import { acceptCard, addMembers, beginConversation, includesContacts, isMember, isSameCard, judgeCard } from "./contacts.ts";
import type { OwnKeys } from "./dmKey.ts";
import { sealMessage } from "./envelope.ts";
import { type Claim, decide, namesUser, questionCard, readRoster, signRoster } from "./roster.ts";
import { hashSigned } from "./signed.ts";
import { type Card, type Contacts, Doubt, type Draft, type Question, retryConflicts, type Review, type Roster } from "./types.ts";

interface Listing {
  rosters: string[];
  members: Claim["members"];
  last_message_id: Id | null;
}

interface State extends Review {
  own: OwnKeys;
  contacts: Contacts;
  /** The hash of the server's last roster, even if that is invalid. */
  latest: string | null;
  lastMessageId: Id;
}

/** The fields of a request that replace a message's text. */
export interface SealedFields {
  ciphertext: string;
  roster: string;
}

export class Conversation {
  readonly #account: Account;
  readonly #channel: Id;
  readonly #shown: () => Id[] | null;
  readonly #onReview: (review: Review) => void;
  readonly #verified = new Map<string, Roster | null>();
  #last: State | undefined;

  constructor(ports: { account: Account; channel: Id; shown: () => Id[] | null; onReview?: (review: Review) => void }) {
    this.#account = ports.account;
    this.#channel = ports.channel;
    this.#shown = ports.shown;
    this.#onReview = ports.onReview ?? (() => {});
  }

  /** Judge the conversation as the server has it now. Throws `Doubt` if this device has no key. */
  review(): Promise<Review> {
    return this.#refresh();
  }

  /** Turn encryption on, unless somebody else has. */
  start(): Promise<void> {
    return retryConflicts(async () => {
      const state = settled(await this.#refresh());
      if (this.#channel in state.contacts.conversations) return;
      const roster = await this.#postRoster(this.#sign(state, []));
      this.#account.remember({
        contacts: beginConversation(state.contacts, this.#channel, state.lastMessageId, state.readers, [roster]),
      });
      await this.#account.sync();
      await this.#refresh();
    });
  }

  /** Answer questions with yes. Call this only for a tap, with the questions that the person saw. */
  async accept(questions: Question[]): Promise<void> {
    const { readers } = await this.#refresh();
    for (const question of questions) {
      if (question.kind !== "changed") continue;
      // The answer to an old question would retire the card that has come since, for good.
      if (readers.some((card) => card.user === question.user && !isSameCard(card, question.card))) continue;
      const { contacts } = this.#account.store.read();
      this.#account.remember({ contacts: acceptCard(contacts, question.card, this.#account.now()) });
    }
    await this.#account.sync();
    const isApproved = (asked: Question) =>
      asked.kind === "added" && questions.some((seen) => seen.kind === "added" && isSameCard(seen.card, asked.card));
    await retryConflicts(async () => {
      const state = await this.#refresh();
      if (!state.questions.length || !state.questions.every(isApproved)) return;
      const added = state.questions.map(({ user }) => user);
      await this.#admit(state, added, (roster) => this.#postRoster(roster));
      await this.#refresh();
    });
  }

  /** Add a person to a group. Call this only for a tap. */
  add(user: Id): Promise<void> {
    return retryConflicts(async () => {
      const state = settled(await this.#refresh());
      if (state.readers.some((reader) => reader.user === user)) return;
      const { card } = await this.#account.call<{ card: Card | null }>("GET", `/users/${user}/dm-card`);
      const questions = questionCard(state.contacts, user, card);
      if (!card || questions.length) throw new Doubt(questions);
      const put = (roster: string) => this.#account.call("PUT", `/channels/${this.#channel}/recipients/${user}`, { roster });
      await this.#admit({ ...state, readers: [...state.readers, card] }, [user], put);
    });
  }

  /** Encrypt a message and `post` it, again if the readers have changed. An edit passes its original's `roster`. */
  async send<T>(draft: Draft & { roster?: string }, post: (fields: SealedFields) => Promise<T>): Promise<T> {
    // A member can start with a roster that the server accepts and browsers don't. That must not stop the others for good.
    if (!(this.#channel in this.#account.store.read().contacts.conversations)) await this.start();
    return retryConflicts(async (isRetry) => {
      // Another device may have sent the original under a roster that this one hasn't read.
      const last = isRetry || draft.roster ? undefined : this.#last;
      const state = settled(last && this.#stillHolds(last) ? last : await this.#refresh());
      const roster = await this.#requireRoster(state);
      let { readers } = state;
      if (draft.roster && draft.roster !== roster) {
        const original = state.rosters.find(({ hash }) => hash === draft.roster);
        if (!original) throw new Error("the message's roster is missing");
        readers = readers.filter(({ user }) => namesUser(original, user));
      }
      const ciphertext = await sealMessage(state.own, this.#channel, draft, draft.roster ?? roster, readers);
      return post({ ciphertext, roster });
    });
  }

  /** Return whether an earlier review agrees with everything that this device has learned since. */
  #stillHolds({ own, readers, questions, latest }: State): boolean {
    if (!latest) return false;
    const { dmKey, contacts } = this.#account.store.read();
    const shown = this.#shown();
    const isAccepted = (card: Card) => isMember(contacts, this.#channel, card.user) && judgeCard(contacts, card) === "accepted";
    const others = readers.filter(({ user }) => user !== own.card.user);
    const areShown = !shown || others.every(({ user }) => shown.includes(user));
    return !questions.length && dmKey === own.dmKey && areShown && others.every(isAccepted);
  }

  async #refresh(): Promise<State> {
    const hasNews = ({ contacts }: State) => !includesContacts(this.#account.store.read().contacts, contacts);
    let state = await this.#judge();
    if (hasNews(state) || state.questions.length || !state.latest) {
      // Another device may have decided already, and its choice comes before any trust on first use.
      await this.#account.sync();
      state = await this.#judge();
    }
    const isNew = hasNews(state);
    this.#account.remember({ contacts: state.contacts });
    this.#last = state;
    this.#onReview({ rosters: state.rosters, readers: state.readers, questions: state.questions });
    if (isNew) await this.#account.sync();
    return state;
  }

  async #judge(): Promise<State> {
    const own = await this.#account.ownKeys();
    if (!own) throw new Doubt([{ kind: "own", user: this.#account.user }]);
    // Contacts that are newer than the listing would make a new member look like one who has left.
    const { contacts } = this.#account.store.read();
    const listing = await this.#account.call<Listing>("GET", `/channels/${this.#channel}/rosters`);
    const rosters: Roster[] = [];
    for (const text of listing.rosters) {
      if (!this.#verified.has(text)) this.#verified.set(text, await readRoster(text, this.#channel));
      const roster = this.#verified.get(text);
      if (roster) rosters.push(roster);
    }
    const claim = { channel: this.#channel, rosters, members: listing.members, shown: this.#shown() };
    const lastText = listing.rosters.at(-1);
    const latest = lastText === undefined ? null : hashSigned(lastText);
    return { ...decide(contacts, claim, own.card), own, latest, lastMessageId: listing.last_message_id ?? "0" };
  }

  /** Return the hash of a roster with exactly these readers. Sign one if somebody has left or has a new card. */
  async #requireRoster(state: State): Promise<string> {
    const last = state.rosters.at(-1);
    const hasReaders = last?.members.length === state.readers.length;
    const hasCards = state.readers.every((card) => last?.members.some((member) => isSameCard(member, card)));
    if (last?.hash === state.latest && hasReaders && hasCards) return last.hash;
    return this.#postRoster(this.#sign(state, []));
  }

  #sign({ own, latest, readers, contacts, lastMessageId }: State, added: Id[]): string {
    const known = latest ? contacts.conversations[this.#channel] : undefined;
    const start = known?.start ?? lastMessageId;
    return signRoster(own, this.#channel, { previous: latest, members: readers, added, start }, this.#account.now());
  }

  /** Sign a roster that lets readers in, and `store` it. */
  async #admit(state: State, added: Id[], store: (roster: string) => Promise<unknown>): Promise<void> {
    const roster = this.#sign(state, added);
    const cards = state.readers.filter(({ user }) => added.includes(user));
    try {
      await store(roster);
    } finally {
      // A server could refuse or hide the roster now, and use it to undo a later removal.
      const { contacts } = this.#account.store.read();
      this.#account.remember({ contacts: addMembers(contacts, this.#channel, cards, hashSigned(roster)) });
    }
  }

  async #postRoster(roster: string): Promise<string> {
    this.#last = undefined;
    await this.#account.call("POST", `/channels/${this.#channel}/rosters`, { roster });
    return hashSigned(roster);
  }
}

function settled(state: State): State {
  if (state.questions.length) throw new Doubt(state.questions);
  return state;
}
