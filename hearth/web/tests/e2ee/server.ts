// A server in memory with the rules of hearth/actions/e2ee. A test can make it lie.
import { base64 } from "@scure/base";
import { Refusal } from "../../src/core/api/refusal.ts";
import { KEYS_CHANGED } from "../../src/core/api/schema.ts";
import type { Id } from "../../src/core/api/types.ts";
import type { StoredKeys } from "../../src/core/e2ee/account.ts";
import { isSameCard } from "../../src/core/e2ee/contacts.ts";
import type { SealedFields } from "../../src/core/e2ee/conversation.ts";
import { cardHash } from "../../src/core/e2ee/dmKey.ts";
import { hashBytes, hashSigned } from "../../src/core/e2ee/signed.ts";
import type { Card, Roster } from "../../src/core/e2ee/types.ts";

export interface Request {
  user: Id;
  method: string;
  path: string;
  body?: object;
}

export interface Listing {
  rosters: string[];
  members: { user: Id; card: Card | null }[];
  last_message_id: Id | null;
}

export interface StoredMessage extends SealedFields {
  channel: Id;
  user: Id;
  /** The members' current cards when the message arrived. */
  cards: Card[];
}

export interface Publication {
  key: string;
  recipient: string;
  previous: string | null;
  keyring: string;
  contacts: string;
}

export interface Data {
  keys: Record<Id, StoredKeys>;
  channels: Record<Id, { members: Id[]; rosters: string[] }>;
  messages: StoredMessage[];
}

export const conflict = () => new Refusal(409, KEYS_CHANGED, "The keys have changed.");

/** The server's own tests cover its signature checks, so this one only reads. */
export const fieldsOf = <T = Roster>(signed: string): T => JSON.parse(signed.split("\n")[0] ?? "") as T;

export class MockServer {
  data: Data = { keys: {}, channels: {}, messages: [] };
  lastMessageId = "100";

  keysOf(user: Id): StoredKeys {
    return (this.data.keys[user] ??= { cards: [], files: [] });
  }

  cardOf(user: Id): Card | null {
    return this.keysOf(user).cards.at(-1) ?? null;
  }

  channel(id: Id): Data["channels"][Id] {
    return (this.data.channels[id] ??= { members: [], rosters: [] });
  }

  listing(channel: Id): Listing {
    const { members, rosters } = this.channel(channel);
    const cards = members.map((user) => ({ user, card: this.cardOf(user) }));
    return { rosters: [...rosters], members: cards, last_message_id: this.lastMessageId };
  }

  handle({ user, method, path, body }: Request): unknown {
    const [, root, id = "", part, name = ""] = path.split("/");
    if (root === "channels" && !this.channel(id).members.includes(user)) throw new Refusal(404, 10003, "Unknown channel");
    switch (`${method} ${part}`) {
      case "GET dm-keys":
        return this.keysOf(user);
      case "POST dm-keys":
        return this.#publish(user, body as Publication);
      case "PUT dm-keys":
        return this.#saveFile(user, name, body as { data: string; proof: string });
      case "GET dm-card":
        return { card: this.cardOf(id) };
      case "GET rosters":
        return this.listing(id);
      case "POST rosters":
        return this.#storeRoster(user, id, this.channel(id).members, body as { roster: string });
      case "PUT recipients":
        return this.#storeRoster(user, id, [...new Set([...this.channel(id).members, name])], body as { roster: string });
      case "POST messages":
        return this.#storeMessage(user, id, body as SealedFields);
      default:
        throw new Error(`The mock has no ${method} ${path}`);
    }
  }

  #publish(user: Id, { key, recipient, previous, keyring, contacts }: Publication): StoredKeys {
    const keys = this.keysOf(user);
    const current = this.cardOf(user);
    const card = { user, key, recipient };
    if (isSameCard(current, card)) return keys;
    if (previous !== (current && cardHash(current)) || keys.cards.some((old) => isSameCard(old, card))) throw conflict();
    keys.cards.push(card);
    for (const [name, data] of Object.entries({ keyring, contacts })) {
      keys.files.push({ card: cardHash(card), name, version: 1, data });
    }
    return keys;
  }

  #saveFile(user: Id, name: string, { data, proof }: { data: string; proof: string }): void {
    const card = this.cardOf(user);
    const signed = fieldsOf<{ key: string; name: string; version: number; sha256: string }>(proof);
    if (signed.name !== name || signed.sha256 !== hashBytes(base64.decode(data))) throw new Error("The proof is for other data");
    if (card?.key !== signed.key) throw conflict();
    const file = this.keysOf(user).files.find((stored) => stored.card === cardHash(card) && stored.name === name);
    if (!file || signed.version !== file.version + 1) throw conflict();
    Object.assign(file, { data, version: signed.version });
  }

  #isCurrent(roster: Roster, members: Id[]): boolean {
    const hasMember = (user: Id) => roster.members.some((card) => isSameCard(this.cardOf(user), card));
    return roster.members.length === members.length && members.every(hasMember);
  }

  #storeRoster(user: Id, id: Id, members: Id[], body: { roster: string }): void {
    const channel = this.channel(id);
    const roster = fieldsOf(body.roster);
    const latest = channel.rosters.at(-1);
    if (roster.previous !== (latest ? hashSigned(latest) : null)) throw conflict();
    if (roster.key !== this.cardOf(user)?.key || !this.#isCurrent(roster, members)) throw conflict();
    channel.members = members;
    channel.rosters.push(body.roster);
  }

  #storeMessage(user: Id, id: Id, body: SealedFields): StoredMessage {
    const { members, rosters } = this.channel(id);
    const latest = rosters.at(-1);
    if (!latest || body.roster !== hashSigned(latest) || !this.#isCurrent(fieldsOf(latest), members)) throw conflict();
    const message = { ...body, channel: id, user, cards: members.flatMap((member) => this.cardOf(member) ?? []) };
    this.data.messages.push(message);
    return message;
  }
}
