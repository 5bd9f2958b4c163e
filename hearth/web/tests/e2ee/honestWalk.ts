// A random sequence of what people do with their keys and groups, against an honest server on a bad network.
import { expect } from "vitest";
import { Refusal } from "../../src/core/api/refusal.ts";
import type { Id } from "../../src/core/api/types.ts";
import { deriveKeys } from "../../src/core/e2ee/dmKey.ts";
import { openMessage } from "../../src/core/e2ee/envelope.ts";
import { Doubt, type Question } from "../../src/core/e2ee/types.ts";
import { Random } from "./random.ts";
import { type Data, fieldsOf, type Publication, type Request, type StoredMessage } from "./server.ts";
import { ANN, BOB, CAT, copy, DAN, Device, DM, GROUP, World } from "./world.ts";

const PEOPLE = [ANN, BOB, CAT, DAN];
const STEPS = 40;
const WEIGHTS = {
  send: 12,
  edit: 3,
  open: 4,
  add: 6,
  remove: 3,
  sync: 3,
  link: 3,
  type: 3,
  setUp: 0,
  createKey: 3,
  loseEverything: 1,
  findKey: 2,
  logOut: 1,
  resetPassword: 1,
  backUp: 1,
  restore: 1,
};
const MAX_TAPS = 3;

/** The test's own record of a device. It names a key by its age recipient. */
interface Holder {
  device: Device;
  /** The keys whose messages it must read. */
  reads: Set<string>;
  /** The keys that its owner has made on it or brought to it. */
  given: Set<string>;
  /** The card that its dialog showed, while a tap publishes a key. */
  replaces?: string | null;
}

export class HonestWalk {
  readonly log: string[] = [];
  readonly #random: Random;
  readonly #world = new World();
  readonly #server = this.#world.server;
  #holders: Holder[] = [];
  /** The keys that people have written down, or have mislaid. */
  readonly #papers: { user: Id; dmKey: string; recipient: string; isLost: boolean }[] = [];
  /** The keys that each key's stored keyring must open. */
  #keyrings: Record<string, string[]> = {};
  #backup: { data: Data; keyrings: Record<string, string[]> } | undefined;
  /** Every stored message, with the keys that it is for. */
  readonly #sent: { message: StoredMessage; readers: { user: Id; recipient: string }[] }[] = [];
  /** Runs once, in place of a request after some others. */
  #accident: { after: number; run: (serve: () => unknown) => unknown } | undefined;
  /** The message that the current step edits. */
  #original: StoredMessage | undefined;
  readonly #departed = new Set<Id>();
  #checkedCount = 0;
  #hasRestored = false;
  #hasRestoredOldKeys = false;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.#world.network = (request, serve, device) => this.#carry(request, serve, device);
  }

  async run(): Promise<void> {
    this.#server.channel(DM).members = [ANN, BOB];
    this.#server.channel(GROUP).members = [ANN, BOB, CAT];
    this.backUp();
    for (const user of PEOPLE) {
      const [first, second] = [this.#newHolder(user), this.#newHolder(user)];
      if (this.#random.oneIn(3)) this.#interrupt(() => this.#attempt(second, "setUp"));
      await this.#attempt(first, "setUp");
      expect(this.#server.keysOf(user).cards).toHaveLength(1);
      this.#accident = undefined;
    }
    for (let step = 0; step < STEPS; step += 1) {
      const holder = this.#pickHolder();
      if (this.#random.oneIn(3)) this.#planAccident(holder);
      await this.#attempt(holder, this.#random.weighted(WEIGHTS));
      this.#accident = undefined;
    }
    await this.#checkReading();
    await this.#checkSending();
    await this.#checkReading();
  }

  async send({ device }: Holder): Promise<void> {
    const channel = this.#pickChannel(device);
    if (channel) await this.#answering(device, channel, () => this.#say(device, channel));
  }

  async edit({ device }: Holder): Promise<void> {
    const stored = this.#server.data.messages.filter(({ user }) => user === device.user);
    const message = this.#random.pick(stored);
    const sealed = message && (await openMessage(message.ciphertext, message.channel, device.user, device.state.identities));
    if (!message || sealed?.status !== "open" || sealed.body.revision) return;
    this.#original = message;
    await this.#answering(device, message.channel, () => device.send(message.channel, { ...sealed.body, revision: 1 }));
  }

  async open({ device }: Holder): Promise<void> {
    const channel = this.#pickChannel(device);
    if (channel) this.#checkQuestions(channel, (await device.in(channel).review()).questions);
  }

  async add({ device }: Holder): Promise<void> {
    const { members, rosters } = this.#server.channel(GROUP);
    const user = this.#random.pick(PEOPLE.filter((person) => !members.includes(person)));
    if (user && rosters.length) await this.#answering(device, GROUP, () => device.in(GROUP).add(user));
  }

  remove({ device }: Holder): void {
    const { members } = this.#server.channel(GROUP);
    if (members.length < 3 || !members.includes(device.user)) return;
    this.#world.remove(GROUP, device.user);
    this.#departed.add(device.user);
    for (const other of this.#holders) if (this.#random.oneIn(2)) other.device.seeRemoval(GROUP, device.user);
  }

  async sync(holder: Holder): Promise<void> {
    const { device } = holder;
    const status = await device.account.sync();
    if (status === "unpublished") await this.#tapping(holder, () => device.account.republish("password"));
    if (status !== "ready") return;
    const { recipient } = (await device.keys()).card;
    for (const key of this.#keyrings[recipient] ?? []) holder.reads.add(key);
    this.#keyrings[recipient] = await sharedKeys(holder);
  }

  async link(source: Holder, target = this.#sibling(source)): Promise<void> {
    if (!source.device.state.dmKey || target === source) return;
    const { recipient } = (await source.device.keys()).card;
    target.device.account.merge(copy(source.device.state));
    target.given.add(recipient);
    for (const key of await sharedKeys(source)) target.reads.add(key);
    await this.sync(target);
  }

  async type(holder: Holder): Promise<void> {
    const paper = this.#papers.findLast(({ user, isLost }) => user === holder.device.user && !isLost);
    if (paper) await this.#unlock(this.#sibling(holder), paper);
  }

  async findKey(holder: Holder): Promise<void> {
    const paper = this.#random.pick(this.#papers.filter(({ user }) => user === holder.device.user));
    if (paper) await this.#unlock(holder, paper);
  }

  setUp(holder: Holder): Promise<void> {
    return this.#tapping(holder, () => holder.device.account.createKey(null, "password"));
  }

  /** Replace the key, or start over. */
  async createKey(holder: Holder): Promise<void> {
    const { account } = holder.device;
    await account.sync();
    await this.#tapping(holder, () => account.createKey(holder.replaces ?? null, "password"));
  }

  async loseEverything({ device: { user } }: Holder): Promise<void> {
    this.#holders = this.#holders.filter(({ device }) => device.user !== user);
    for (const paper of this.#papers) paper.isLost ||= paper.user === user;
    await this.createKey(this.#newHolder(user));
  }

  logOut(holder: Holder): void {
    this.#holders = this.#holders.filter((other) => other !== holder);
  }

  /** Every device is logged out, and keeps its storage. */
  resetPassword({ device: { user } }: Holder): void {
    for (const { device } of this.#holders) if (device.user === user) device.reload();
  }

  backUp(): void {
    this.#backup = copy({ data: this.#server.data, keyrings: this.#keyrings });
  }

  restore(): void {
    // Most sequences have no restore, because one excuses questions.
    if (!this.#backup || !this.#random.oneIn(2)) return;
    const { data, keyrings } = copy(this.#backup);
    const carriesKeys = this.#random.oneIn(2);
    this.log.push(carriesKeys ? "  with today's keys" : "  with the backup's keys");
    this.#server.data = { ...data, keys: carriesKeys ? this.#server.data.keys : data.keys };
    if (!carriesKeys) this.#keyrings = keyrings;
    this.#hasRestored = true;
    this.#hasRestoredOldKeys ||= !carriesKeys;
  }

  #newHolder(user: Id): Holder {
    const holder = { device: new Device(this.#world, user), reads: new Set<string>(), given: new Set<string>() };
    this.#holders.push(holder);
    return holder;
  }

  #holdersOf(user: Id): Holder[] {
    return this.#holders.filter(({ device }) => device.user === user);
  }

  #pickHolder(): Holder {
    const user = this.#random.pick(PEOPLE) ?? ANN;
    const holders = this.#holdersOf(user);
    const isCurrent = ({ given }: Holder) => given.has(this.#server.cardOf(user)?.recipient ?? "");
    const current = this.#random.oneIn(5) ? undefined : this.#random.pick(holders.filter(isCurrent));
    return current ?? this.#random.pick(holders) ?? this.#newHolder(user);
  }

  /** Return a new or an existing device of the same person. */
  #sibling({ device }: Holder): Holder {
    const holders = this.#holdersOf(device.user);
    return holders[this.#random.below(holders.length + 1)] ?? this.#newHolder(device.user);
  }

  #pickChannel(device: Device): Id | undefined {
    return this.#random.pick([DM, GROUP, GROUP].filter((id) => this.#server.channel(id).members.includes(device.user)));
  }

  #planAccident(holder: Holder): void {
    const kind = this.#random.weighted({ failure: 1, lostResponse: 1, race: 2 });
    const other = this.#pickHolder();
    const step = this.#random.weighted({ send: 2, add: 2, remove: 1, createKey: 1, sync: 1, open: 1 });
    if (kind === "race") return other === holder ? undefined : this.#interrupt(() => this.#attempt(other, step));
    const run = (serve: () => unknown) => {
      this.log.push(`  ${kind}`);
      if (kind === "lostResponse") serve();
      throw new Refusal(0, 0, "No response");
    };
    this.#accident = { after: this.#random.below(5), run };
  }

  /** Let another device act before a request arrives, or before its response does. */
  #interrupt(act: () => Promise<void>): void {
    const isBefore = this.#random.oneIn(2);
    const run = async (serve: () => unknown) => {
      const response = isBefore ? undefined : serve();
      const original = this.#original;
      this.log.push("  meanwhile:");
      await act();
      this.#original = original;
      return isBefore ? serve() : response;
    };
    this.#accident = { after: this.#random.below(4), run };
  }

  #carry(request: Request, serve: () => unknown, device: Device): unknown {
    const observed = () => this.#observe(request, serve, device);
    const accident = this.#accident;
    if (!accident || (accident.after -= 1) >= 0) return observed();
    this.#accident = undefined;
    return accident.run(observed);
  }

  /** Serve a request, and record the key or message that it stores. */
  #observe({ user, path, body }: Request, serve: () => unknown, device: Device): unknown {
    const cardBefore = this.#server.cardOf(user);
    const response = serve();
    const holder = this.#holders.find((one) => one.device === device);
    if (holder && this.#server.cardOf(user) !== cardBefore) {
      const { previous, recipient } = body as Publication;
      expect(holder.replaces, "A key is replaced only by a tap, and only the one that the dialog showed").toBe(previous);
      holder.given.add(recipient);
      this.#keyrings[recipient] = [...holder.reads.add(recipient)];
    }
    if (path.endsWith("/messages")) {
      const message = response as StoredMessage;
      const couldRead = (reader: Id) => this.#original?.cards.some((card) => card.user === reader) ?? true;
      this.#sent.push({ message, readers: message.cards.filter((card) => couldRead(card.user)) });
    }
    return response;
  }

  async #attempt(holder: Holder, step: keyof typeof WEIGHTS): Promise<void> {
    this.log.push(`${step}: person ${holder.device.user}, device ${this.#holders.indexOf(holder)}`);
    this.#original = undefined;
    try {
      await this[step](holder);
    } catch (error) {
      if (!(error instanceof Refusal || error instanceof Doubt)) throw error;
      this.log.push(`  ${error.message}`);
    }
    this.#original = undefined;
    for (const { device, given } of this.#holders) {
      if (!device.state.dmKey) continue;
      const { dmKey, card } = await device.keys();
      expect(given, "A device uses only keys that its owner gave it").toContain(card.recipient);
      if (!this.#papers.some((paper) => paper.dmKey === dmKey)) this.#papers.push({ ...card, dmKey, isLost: false });
    }
  }

  async #tapping(holder: Holder, publish: () => Promise<void>): Promise<void> {
    holder.replaces = holder.device.account.currentCard;
    try {
      await publish();
    } finally {
      holder.replaces = undefined;
    }
  }

  async #unlock(holder: Holder, { dmKey, recipient }: { dmKey: string; recipient: string }): Promise<void> {
    const keyring = this.#keyrings[recipient];
    const result = await holder.device.account.unlock(dmKey.toLowerCase());
    if (keyring) expect(result).toBe("accepted");
    if (result !== "accepted") return;
    holder.given.add(recipient);
    for (const key of keyring ?? []) holder.reads.add(key);
    await this.sync(holder);
  }

  async #say(device: Device, channel: Id): Promise<void> {
    if (!this.#server.channel(channel).rosters.length) await device.in(channel).start();
    await device.send(channel);
  }

  /** Do something, and tap Continue whenever it is offered. */
  async #answering(device: Device, channel: Id, act: () => Promise<unknown>): Promise<void> {
    for (let taps = 0; ; taps += 1) {
      try {
        await act();
        return;
      } catch (error) {
        if (!(error instanceof Doubt)) throw error;
        this.#checkQuestions(channel, error.questions);
        if (taps === MAX_TAPS || !error.questions.some((question) => "card" in question)) throw error;
        this.log.push(`  taps: ${error.questions.map(({ kind, user }) => `${kind} ${user}`).join(", ")}`);
        await device.in(channel).accept(error.questions);
      }
    }
  }

  /** Only a restore, or an addition by a key that has since been replaced or has left, excuses a question about one. */
  #checkQuestions(channel: Id, questions: Question[]): void {
    const additions = this.#server.channel(channel).rosters.map((text) => fieldsOf(text));
    const isOrphaned = ({ user, key }: { user: Id; key: string }) =>
      this.#server.cardOf(user)?.key !== key || this.#departed.has(user);
    if (this.#hasRestored || additions.some((roster) => roster.added.length && isOrphaned(roster))) return;
    expect(questions.filter(({ kind }) => kind === "added")).toEqual([]);
  }

  /** Whoever has kept a key reads everything that was sent to it, and nobody else does. */
  async #checkReading(): Promise<void> {
    const unchecked = this.#sent.slice(this.#checkedCount);
    this.#checkedCount = this.#sent.length;
    for (const holder of this.#holders) {
      const { device } = holder;
      // A page syncs after each attempt to publish a key.
      if (device.state.pendingKey) await device.account.sync();
      // A key is still pending only if a restore has removed it, and with it every message to it.
      const reads = new Set(await sharedKeys(holder));
      const identities = await Promise.all(this.#papers.filter(({ recipient }) => reads.has(recipient)).map(identityOf));
      expect(device.state.identities).toEqual(expect.arrayContaining(identities));
      for (const { message, readers } of unchecked) {
        const own = readers.find(({ user }) => user === device.user);
        if (!own || reads.has(own.recipient)) expect(await device.reads(message)).toBe(Boolean(own));
      }
    }
  }

  /** After the steps that the app offers, everybody sends everywhere. */
  async #checkSending(): Promise<void> {
    const senders: Device[] = [];
    for (const user of PEOPLE) senders.push(await this.#recover(user));
    for (const channel of [DM, GROUP]) {
      for (const device of senders.filter(({ user }) => this.#server.channel(channel).members.includes(user))) {
        this.log.push(`last message: person ${device.user} in ${channel}`);
        // A restore can bring back a card that somebody has retired. Only a new key gets past that.
        const { questions } = await device.in(channel).review();
        const stale = this.#hasRestoredOldKeys ? questions.filter(({ kind }) => kind === "stale") : [];
        for (const { user } of stale) await this.#replaceKey(senders, user);
        await this.#answering(device, channel, () => this.#say(device, channel));
      }
    }
  }

  async #replaceKey(senders: Device[], user: Id): Promise<void> {
    const holder = this.#holdersOf(user).find(({ device }) => senders.includes(device));
    if (holder) await this.#attempt(holder, "createKey");
  }

  /** Return a device with the current key. A person starts over only if no device and no paper has it. */
  async #recover(user: Id): Promise<Device> {
    for (const holder of this.#holdersOf(user)) await this.#attempt(holder, "sync");
    const current = this.#server.cardOf(user)?.recipient ?? "";
    const source = this.#holdersOf(user).find(({ device, given }) => given.has(current) && device.state.dmKey);
    const paper = this.#papers.find(({ recipient, isLost }) => recipient === current && !isLost);
    const holder = this.#random.pick(this.#holdersOf(user)) ?? this.#newHolder(user);
    if (paper && (!source || this.#random.oneIn(2))) await this.#unlock(holder, paper);
    else if (source) await this.link(source, holder);
    else await this.#attempt(holder, "createKey");
    if (this.#hasRestoredOldKeys && (await holder.device.account.sync()) !== "ready") await this.#attempt(holder, "createKey");
    expect(await holder.device.account.sync(), `The key of person ${user}`).toBe("ready");
    return holder.device;
  }
}

/** Return the keys that a device passes on. It keeps a new one to itself until it knows that the server has it. */
async function sharedKeys({ device, reads }: Holder): Promise<string[]> {
  const { pendingKey, identities } = device.state;
  const pending = pendingKey ? await deriveKeys(device.user, pendingKey) : undefined;
  const withheld = pending && !identities.includes(pending.identity) ? pending.card.recipient : undefined;
  return [...reads].filter((recipient) => recipient !== withheld);
}

const identityOf = async ({ user, dmKey }: { user: Id; dmKey: string }) => (await deriveKeys(user, dmKey)).identity;
