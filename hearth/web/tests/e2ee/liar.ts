// A server that answers as it likes, accepts every write, and keeps everything that it was sent.
import type { Id } from "../../src/core/api/types.ts";
import type { SealedFields } from "../../src/core/e2ee/conversation.ts";
import { deriveKeys, generateDmKey, type OwnKeys } from "../../src/core/e2ee/dmKey.ts";
import { openMessage } from "../../src/core/e2ee/envelope.ts";
import { signRoster } from "../../src/core/e2ee/roster.ts";
import { hashSigned } from "../../src/core/e2ee/signed.ts";
import type { Card } from "../../src/core/e2ee/types.ts";
import { conflict, type Listing, type Request, type StoredMessage } from "./server.ts";
import type { World } from "./world.ts";

export class Liar {
  /** Its own keys, and those that it was given or has stolen. */
  readonly keys: OwnKeys[] = [];
  readonly rosters: string[] = [];
  readonly messages: StoredMessage[] = [];
  /** The conversation that it shows, which pages believe. */
  listing: Listing;
  /** Its answers to other reads, by path. */
  answers: Record<string, unknown> = {};
  readonly #world: World;
  readonly #channel: Id;
  /** The devices that have read the listing. The others get a 409, so that they read it. */
  readonly #informed = new Set<unknown>();

  constructor(world: World, channel: Id) {
    this.#world = world;
    this.#channel = channel;
    this.listing = world.server.listing(channel);
  }

  /** Start from the truth, and answer from now on. */
  takeOver(): this {
    this.listing = this.#world.server.listing(this.#channel);
    this.answers = {};
    this.#world.shown = () => this.listing.members.map(({ user }) => user);
    this.#world.network = (request, serve, device) => this.#answer(request, serve, device);
    this.#informed.clear();
    return this;
  }

  async fakeKeys(user: Id): Promise<OwnKeys> {
    const keys = await deriveKeys(user, generateDmKey());
    this.keys.push(keys);
    return keys;
  }

  get cards(): Card[] {
    return this.listing.members.flatMap(({ card }) => card ?? []);
  }

  /** List a card, in place of its owner's other one. */
  list(card: Card): void {
    this.unlist(card.user);
    this.listing.members.push({ user: card.user, card });
  }

  unlist(user: Id): void {
    this.listing.members = this.listing.members.filter((member) => member.user !== user);
    this.#informed.clear();
  }

  /** Append a roster, by default one of the listed cards that continues the chain. */
  forge(signer: OwnKeys, changes: Partial<Parameters<typeof signRoster>[2]> = {}): void {
    const latest = this.listing.rosters.at(-1);
    const fields = { previous: latest ? hashSigned(latest) : null, members: this.cards, added: [], start: "100", ...changes };
    this.listing.rosters.push(signRoster(signer, this.#channel, fields));
  }

  /** Return how many of the messages that it has received since the last call it can read. */
  async countReadable(): Promise<number> {
    const identities = this.keys.map(({ identity }) => identity);
    const open = ({ ciphertext, channel, user }: StoredMessage) => openMessage(ciphertext, channel, user, identities);
    const results = await Promise.all(this.messages.splice(0).map(open));
    return results.filter(({ status }) => status !== "locked").length;
  }

  #answer({ user, method, path, body }: Request, serve: () => unknown, device: unknown): unknown {
    const channel = this.#channel;
    if (method === "GET" && path in this.answers) return this.answers[path];
    if (!path.startsWith(`/channels/${channel}/`)) return serve();
    if (method === "GET") {
      this.#informed.add(device);
      return this.listing;
    }
    if (path.endsWith("/messages")) {
      const message = { ...(body as SealedFields), channel, user, cards: this.cards };
      this.messages.push(message);
      if (!this.#informed.has(device)) throw conflict();
      return message;
    }
    const { roster } = body as { roster: string };
    this.rosters.push(roster);
    this.listing.rosters.push(roster);
    return undefined;
  }
}
