// The life of an account's DM key on one device. Only `createKey` makes a key, and nothing here forgets an identity.
import { base64 } from "@scure/base";
import type { Id } from "../api/types.ts";
import { acceptCard, includesContacts, isSameCard, judgeCard, mergeContacts, NO_CONTACTS, union } from "./contacts.ts";
import { cardHash, deriveIdentity, deriveKeys, generateDmKey, type OwnKeys, parseDmKey } from "./dmKey.ts";
import { lockText, unlockText } from "./envelope.ts";
import { fitsInFile, keyringText, readContacts, readKeyring, selectIdentities } from "./keyFiles.ts";
import { hashBytes, sign } from "./signed.ts";
import { type Call, type Card, type KeyState, type KeyStatus, type KeyStore, retryConflicts } from "./types.ts";

const PATH = "/users/@me/dm-keys";
const KEY_FILE = "hearth.keyfile.1";

/** The account's keys by the server's word. The last card is the current one. */
export interface StoredKeys {
  cards: Card[];
  files: { card: string; name: string; version: number; data: string }[];
}

export class Account {
  readonly user: Id;
  readonly store: KeyStore;
  readonly call: Call;
  readonly now: () => number;
  /** The server's last answer. */
  stored: StoredKeys = { cards: [], files: [] };
  #own: OwnKeys | undefined;

  constructor(ports: { user: Id; store: KeyStore; call: Call; now: () => number }) {
    this.user = ports.user;
    this.store = ports.store;
    this.call = ports.call;
    this.now = ports.now;
  }

  /** The hash of the server's current card. A dialog reads it when it opens, and passes it to `createKey`. */
  get currentCard(): string | null {
    const card = this.stored.cards.at(-1);
    return card ? cardHash(card) : null;
  }

  /** Return the keys with which this device signs, if it has any. */
  async ownKeys(): Promise<OwnKeys | null> {
    const { dmKey } = this.store.read();
    if (!dmKey) return null;
    if (this.#own?.dmKey !== dmKey) this.#own = await deriveKeys(this.user, dmKey);
    return this.#own;
  }

  /** Add identities and contacts to this device's. */
  remember({ identities = [], contacts = NO_CONTACTS }: Partial<KeyState>): void {
    const state = this.store.read();
    this.#update({ identities: union(state.identities, identities), contacts: mergeContacts(state.contacts, contacts) });
  }

  /** Merge this device's keyring and contacts with the server's copies, and return the key's status. */
  sync(): Promise<KeyStatus> {
    return retryConflicts(async () => {
      const stored = await this.#load();
      const { pendingKey } = this.store.read();
      if (pendingKey) await this.#adopt(await deriveKeys(this.user, pendingKey), stored);
      const own = await this.ownKeys();
      const current = stored.cards.at(-1);
      if (!own) return current ? "locked" : "none";

      const remote = await this.#absorb(own, stored);
      if (!isSameCard(current, own.card)) {
        const isLost = !current || judgeCard(this.store.read().contacts, current) === "stale";
        return isLost && !stored.cards.some((card) => isSameCard(card, own.card)) ? "unpublished" : "outdated";
      }
      this.#acceptOwnCard(own);
      const { identities, contacts } = this.store.read();
      // A file that can't be opened is never overwritten, in case the fault is this device's.
      // One without room stays too, or two devices would replace each other's versions forever.
      if (remote.identities && (await selectIdentities(identities, remote.identities, stored.cards)).length) {
        await this.saveFile("keyring", await lockText(keyringText(identities), own.dmKey), stored);
      }
      if (
        remote.contacts &&
        !includesContacts(remote.contacts, contacts) &&
        fitsInFile(mergeContacts(remote.contacts, contacts))
      ) {
        await this.saveFile("contacts", await lockText(JSON.stringify(contacts), own.dmKey), stored);
      }
      return "ready";
    });
  }

  /** Make a new DM key, which keeps all identities of this device. It fails unless `replaces` is still the current card. */
  async createKey(replaces: string | null, password: string): Promise<void> {
    const status = await this.sync();
    // The response to an earlier attempt was lost.
    if (status === "ready" && this.currentCard !== replaces) return;
    const pendingKey = this.store.read().pendingKey ?? generateDmKey();
    this.#update({ pendingKey });
    const keys = await deriveKeys(this.user, pendingKey);
    // The identity isn't remembered yet, or a sync would put it in the old key's keyring, which a thief may open.
    await this.#publish(keys, replaces, password);
    await this.#adopt(keys, this.stored);
  }

  /** Give the server this device's key again, after it has lost it. */
  async republish(password: string): Promise<void> {
    if ((await this.sync()) !== "unpublished") return;
    const own = await this.ownKeys();
    if (own) await this.#publish(own, this.currentCard, password);
  }

  /** Take a key that the person has typed. An older one reopens its history, and doesn't replace a newer one. */
  async unlock(typed: string): Promise<"accepted" | "typo" | "foreign"> {
    const dmKey = parseDmKey(typed);
    if (!dmKey) return "typo";
    const keys = await deriveKeys(this.user, dmKey);
    const stored = await this.#load();
    if (!stored.cards.some((card) => isSameCard(card, keys.card))) return "foreign";
    await this.#absorb(keys, stored);
    await this.#adopt(keys, stored);
    if (this.store.read().dmKey === dmKey) this.#update({ isSaved: true });
    return "accepted";
  }

  /** Take the state of another device. This makes no request, because the transfer can't be repeated. */
  merge(other: KeyState): void {
    this.remember(other);
    const { dmKey, pendingKey } = this.store.read();
    if (!dmKey) return this.#update({ dmKey: other.dmKey, isSaved: other.isSaved });
    if (!other.dmKey || other.dmKey === dmKey) return;
    if (pendingKey) this.remember({ identities: [deriveIdentity(this.user, pendingKey)] });
    this.#update({ pendingKey: other.dmKey });
  }

  /** Store the next version of a key file. The signature keeps a stolen token from overwriting it. */
  async saveFile(name: string, data: string, stored = this.stored): Promise<void> {
    const own = await this.ownKeys();
    if (!own) throw new Error("this device has no DM key");
    const version = (findFile(stored, own.card, name)?.version ?? 0) + 1;
    const proof = sign(own, KEY_FILE, null, { name, version, sha256: hashBytes(base64.decode(data)) });
    await this.call("PUT", `${PATH}/${name}`, { data, proof });
  }

  #update(changes: Partial<KeyState>): void {
    this.store.write({ ...this.store.read(), ...changes });
  }

  async #load(): Promise<StoredKeys> {
    this.stored = await this.call<StoredKeys>("GET", PATH);
    return this.stored;
  }

  #acceptOwnCard({ card }: OwnKeys): void {
    this.#update({ contacts: acceptCard(this.store.read().contacts, card, this.now()) });
  }

  async #publish({ dmKey, card, identity }: OwnKeys, previous: string | null, password: string): Promise<void> {
    const state = this.store.read();
    const keyring = await lockText(keyringText(union(state.identities, [identity])), dmKey);
    const accepted = acceptCard(state.contacts, card, this.now());
    // Contacts that somebody has filled stay on this device, and don't block the new key.
    const contacts = await lockText(JSON.stringify(fitsInFile(accepted) ? accepted : NO_CONTACTS), dmKey);
    const body = { key: card.key, recipient: card.recipient, previous, keyring, contacts, password };
    this.stored = await this.call<StoredKeys>("POST", PATH, body);
  }

  /** Keep a published key's identity, and sign with that key if it's newer than this device's. */
  async #adopt(keys: OwnKeys, { cards }: StoredKeys): Promise<void> {
    const position = (card: Card) => cards.findIndex((other) => isSameCard(other, card));
    const verdict = (card: Card) => judgeCard(this.store.read().contacts, card);
    // A key from another device was published once, even if a restore has made the server forget it.
    if (position(keys.card) < 0 && ["first", "changed"].includes(verdict(keys.card))) return;
    const own = await this.ownKeys();
    this.remember({ identities: [keys.identity] });
    const isNewer = own && (verdict(own.card) === "stale" || position(keys.card) > position(own.card));
    if (!own || (isNewer && verdict(keys.card) !== "stale")) {
      this.#update({ dmKey: keys.dmKey, isSaved: false });
      this.#acceptOwnCard(keys);
    }
    if (this.store.read().pendingKey === keys.dmKey) this.#update({ pendingKey: undefined });
  }

  /** Merge a key's files into this device's state, and return their contents. One that can't be opened is left out. */
  async #absorb({ dmKey, card }: OwnKeys, stored: StoredKeys): Promise<Partial<KeyState>> {
    async function open(name: string, empty: string): Promise<string | null> {
      const file = findFile(stored, card, name);
      return file ? unlockText(file.data, dmKey) : empty;
    }
    const keyring = await open("keyring", keyringText([]));
    const contacts = await open("contacts", JSON.stringify(NO_CONTACTS));
    // Both files have the same passphrase, so the server could swap them.
    const remote = { identities: readKeyring(keyring ?? ""), contacts: readContacts(contacts ?? "") };
    this.remember({ identities: await selectIdentities(remote.identities ?? [], this.store.read().identities, stored.cards) });
    const merged = mergeContacts(this.store.read().contacts, remote.contacts ?? {});
    // One version after another could fill the browser's storage.
    if (fitsInFile(merged)) this.#update({ contacts: merged });
    return remote;
  }
}

function findFile({ files }: StoredKeys, card: Card, name: string): StoredKeys["files"][number] | undefined {
  const hash = cardHash(card);
  return files.find((file) => file.card === hash && file.name === name);
}
