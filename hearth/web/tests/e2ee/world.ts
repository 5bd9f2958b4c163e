// People's devices, which run the real `Account` and `Conversation` against the mock server.
import type { Id } from "../../src/core/api/types.ts";
import { Account } from "../../src/core/e2ee/account.ts";
import { dropMember, NO_KEYS } from "../../src/core/e2ee/contacts.ts";
import { Conversation } from "../../src/core/e2ee/conversation.ts";
import type { OwnKeys } from "../../src/core/e2ee/dmKey.ts";
import { openMessage } from "../../src/core/e2ee/envelope.ts";
import { type Call, Doubt, type Draft, type KeyState, type Question } from "../../src/core/e2ee/types.ts";
import { MockServer, type Request, type StoredMessage } from "./server.ts";

export const [ANN, BOB, CAT, DAN, EVE, MAL] = ["1", "2", "3", "4", "5", "6"];
export const [DM, GROUP] = ["10", "20"];

/** Stands between the devices and the server. `serve` gives the honest answer. */
export type Network = (request: Request, serve: () => unknown, device: Device) => unknown;
export const HONEST: Network = (_request, serve) => serve();

/** Copy a value as a request or the browser's storage would. */
export const copy = <T>(value: T): T => (value === undefined ? value : (JSON.parse(JSON.stringify(value)) as T));

export class Device {
  readonly user: Id;
  readonly world: World;
  state: KeyState = NO_KEYS;
  account: Account;
  readonly #conversations = new Map<Id, Conversation>();

  constructor(world: World, user: Id) {
    this.world = world;
    this.user = user;
    this.account = this.reload();
  }

  /** Forget everything but the storage. */
  reload(): Account {
    const { world, user } = this;
    const call: Call = async <T>(method: string, path: string, body?: object) => {
      const request = { user, method, path, body: copy(body) };
      return copy(await world.network(request, () => copy(world.server.handle(request)), this)) as T;
    };
    const store = { read: () => this.state, write: (state: KeyState) => void (this.state = copy(state)) };
    this.#conversations.clear();
    this.account = new Account({ user, store, call, now: () => (world.clock += 1) });
    return this.account;
  }

  in(channel: Id): Conversation {
    const shown = () => this.world.shown(channel);
    const conversation = this.#conversations.get(channel) ?? new Conversation({ account: this.account, channel, shown });
    this.#conversations.set(channel, conversation);
    return conversation;
  }

  async keys(): Promise<OwnKeys> {
    const keys = await this.account.ownKeys();
    if (!keys) throw new Error("The device has no key");
    return keys;
  }

  /** Set up, replace the key or start over, as the dialogs do. */
  async createKey(): Promise<void> {
    await this.account.sync();
    await this.account.createKey(this.account.currentCard, "password");
  }

  send(channel: Id, changes: Partial<Draft> & { roster?: string } = {}): Promise<StoredMessage> {
    const at = (this.world.clock += 1);
    const draft = { id: String(at), at, content: `Text ${at}`, files: [], stickers: [], reply: null, revision: 0, ...changes };
    return this.in(channel).send(draft, (fields) => this.account.call("POST", `/channels/${channel}/messages`, fields));
  }

  /** Try to send, and return the questions that stop it. */
  async doubts(channel: Id): Promise<Question[]> {
    try {
      await this.send(channel);
      return [];
    } catch (error) {
      if (error instanceof Doubt) return error.questions;
      throw error;
    }
  }

  async reads({ ciphertext, channel, user }: StoredMessage): Promise<boolean> {
    return (await openMessage(ciphertext, channel, user, this.state.identities)).status === "open";
  }

  /** Apply CHANNEL_RECIPIENT_REMOVE, as an open page does. */
  seeRemoval(channel: Id, user: Id): void {
    this.state = { ...this.state, contacts: dropMember(this.state.contacts, channel, user) };
  }
}

export class World {
  readonly server = new MockServer();
  network = HONEST;
  clock = 1_000;
  /** The members that pages show. */
  shown = (channel: Id): Id[] | null => this.server.channel(channel).members;

  /** Return the first device of somebody who has set up. */
  async person(user: Id): Promise<Device> {
    const device = new Device(this, user);
    await device.createKey();
    return device;
  }

  /** Add a device by QR code. */
  linked(source: Device): Device {
    const device = new Device(this, source.user);
    device.account.merge(copy(source.state));
    return device;
  }

  /** Add a device by typing a key. */
  async typed(user: Id, dmKey: string | null): Promise<Device> {
    const device = new Device(this, user);
    await device.account.unlock(dmKey ?? "");
    return device;
  }

  /** Encrypt a new conversation, which all members then open. */
  async encrypt(channel: Id, starter: Device, ...others: Device[]): Promise<void> {
    this.server.channel(channel).members = [starter, ...others].map(({ user }) => user);
    await starter.in(channel).start();
    for (const other of others) await other.in(channel).review();
  }

  remove(channel: Id, user: Id): void {
    const stored = this.server.channel(channel);
    stored.members = stored.members.filter((member) => member !== user);
  }
}
