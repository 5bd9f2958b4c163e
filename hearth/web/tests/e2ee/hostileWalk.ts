// A group whose server alternates between honesty and random lies. The members never tap for the attacker.
import { expect } from "vitest";
import { Refusal } from "../../src/core/api/refusal.ts";
import type { StoredKeys } from "../../src/core/e2ee/account.ts";
import { isSameCard } from "../../src/core/e2ee/contacts.ts";
import { Doubt, type Question } from "../../src/core/e2ee/types.ts";
import { Liar } from "./liar.ts";
import { Random } from "./random.ts";
import { ANN, BOB, CAT, copy, DAN, type Device, GROUP, HONEST, MAL, World } from "./world.ts";

const MEMBERS = [ANN, BOB, CAT];
const ROUNDS = 3;
const STEPS = 8;
const LIES = { list: 4, unlist: 1, forge: 4, truncate: 2, omit: 1, replay: 2, shuffle: 1, downgrade: 1, oldKeyFiles: 1 };

export class HostileWalk {
  readonly log: string[] = [];
  readonly #random: Random;
  readonly #world = new World();
  readonly #liar = new Liar(this.#world, GROUP);
  readonly #devices: Device[] = [];
  readonly #keyFiles: Record<string, StoredKeys>[] = [];

  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  async run(): Promise<void> {
    const [world, liar] = [this.#world, this.#liar];
    for (const user of MEMBERS) this.#devices.push(await world.person(user));
    liar.keys.push(await (await world.person(MAL)).keys());
    for (const user of [...MEMBERS, DAN]) await liar.fakeKeys(user);
    await world.encrypt(GROUP, ...(this.#devices as [Device, ...Device[]]));
    for (let round = 0; round < ROUNDS; round += 1) {
      this.#keyFiles.push(copy(world.server.data.keys));
      await this.#behave();
      liar.rosters.push(...world.server.channel(GROUP).rosters);
      for (let step = 0; step < STEPS; step += 1) await this.#attack();
    }
  }

  /** Mal joins and leaves, or a member replaces a key that the attacker then gets. Every device sees it. */
  async #behave(): Promise<void> {
    const world = this.#world;
    world.network = HONEST;
    world.shown = (channel) => world.server.channel(channel).members;
    await this.#sendEverywhere();
    const device = this.#pickDevice();
    if (this.#random.oneIn(3)) {
      this.log.push(`person ${device.user} replaces their key`);
      this.#liar.keys.push(await device.keys());
      await device.createKey();
      for (const other of this.#devices) if (other.user === device.user) other.account.merge(device.state);
    } else {
      this.log.push(`person ${device.user} adds Mal, who leaves`);
      await device.in(GROUP).add(MAL);
      await this.#sendEverywhere();
      this.#keyFiles.push(copy(world.server.data.keys));
      world.remove(GROUP, MAL);
    }
    await this.#sendEverywhere();
  }

  /** This also shows that no lie leaves the group stuck. */
  async #sendEverywhere(): Promise<void> {
    for (const device of this.#devices) {
      for (let taps = 0; taps < 2; taps += 1) await this.#tapIfGenuine(device, (await device.in(GROUP).review()).questions);
      await device.send(GROUP);
    }
  }

  async #attack(): Promise<void> {
    if (this.#random.oneIn(2) || this.#world.network === HONEST) this.#liar.takeOver();
    if (this.#random.oneIn(12)) this.#devices.push(this.#world.linked(this.#pickDevice()));
    const device = this.#pickDevice();
    for (let count = this.#random.below(4); count >= 0; count -= 1) this.#lie(device);
    try {
      const { questions } = await device.in(GROUP).review();
      await this.#tapIfGenuine(device, questions);
      this.log.push(`person ${device.user} sends: ${(await device.doubts(GROUP)).map(({ kind }) => kind).join(", ")}`);
    } catch (error) {
      if (!(error instanceof Doubt || error instanceof Refusal)) throw error;
    }
    expect(await this.#liar.countReadable()).toBe(0);
  }

  #pickDevice(): Device {
    return this.#random.pick(this.#devices) as Device;
  }

  /** People confirm a member's real card, as after comparing safety codes. */
  async #tapIfGenuine(device: Device, questions: Question[]): Promise<void> {
    const isGenuine = (question: Question) =>
      "card" in question &&
      MEMBERS.includes(question.user) &&
      isSameCard(this.#world.server.cardOf(question.user), question.card);
    if (questions.some(isGenuine)) await device.in(GROUP).accept(questions.filter(isGenuine));
  }

  #lie(victim: Device): void {
    const [random, liar] = [this.#random, this.#liar];
    const { rosters } = liar.listing;
    // Mal's real key is the attacker's best.
    const pickKeys = () => (random.oneIn(2) ? liar.keys[0] : random.pick(liar.keys)) ?? expect.unreachable();
    const keys = pickKeys();
    const at = random.below(rosters.length + 1);
    const lies: Record<keyof typeof LIES, () => unknown> = {
      list: () => liar.list(keys.card),
      unlist: () => liar.unlist(random.pick([...MEMBERS, MAL]) ?? MAL),
      forge() {
        const { card } = pickKeys();
        if (random.oneIn(2)) liar.list(card);
        liar.forge(keys, { members: [...liar.cards, keys.card, card], added: random.oneIn(4) ? [] : [card.user] });
      },
      truncate: () => rosters.splice(at),
      omit: () => rosters.splice(at, 1),
      replay: () => rosters.splice(random.oneIn(2) ? at : Infinity, 0, ...liar.rosters.slice(random.below(20)).slice(0, 2)),
      shuffle: () => rosters.push(...rosters.splice(0, at)),
      downgrade: () => rosters.splice(0),
      oldKeyFiles: () => (liar.answers["/users/@me/dm-keys"] = random.pick(this.#keyFiles)?.[victim.user]),
    };
    const lie = random.weighted(LIES);
    this.log.push(`  ${lie}, at ${at}, with a key of person ${keys.card.user}`);
    lies[lie]();
  }
}
