// The connection to the main gateway.
import { gatewayUrl, introduction, storedParts, takeSocket } from "../core/api/early.ts";
import { Driver, type Wire } from "./driver.ts";
import { mergeParts, type SplitReady, storeParts } from "./guildParts.ts";
import { type Deferred, Machine, type Output, type Payload, READ_MARKS, type State } from "./machine.ts";
import { Monitor } from "./monitor.ts";

const VOICE_STATE = 4;
const RECONNECT = 7;

export interface Listener {
  dispatch(name: string, d: unknown): void;
  state(state: State): void;
  /** Called when the server refuses the token or this client for good. */
  void(reason: string): void;
}

/** The connection of one person from log-in to log-out. */
export class Connection {
  readonly machine: Machine;
  private readonly listener: Listener;
  private token: string;
  readonly driver: Driver<Payload, Output>;
  readonly monitor = new Monitor(this);

  constructor(token: string, listener: Listener) {
    this.token = token;
    const early = takeSocket(token);
    let parts = early?.parts ?? storedParts();
    const identify = introduction(token, parts);
    this.machine = new Machine(gatewayUrl(), identify, Math.random);
    this.driver = new Driver<Payload, Output>(this.machine, (output) => this.obtain(output), early);
    this.driver.onPayload = (payload) => {
      this.monitor.heard(payload.op);
      // GUILD_DELETE has no parts, and so empties the cache: nothing of that community may stay on this device.
      if (payload.t !== "READY" && payload.t !== "GUILD_DELETE") return;
      try {
        parts = mergeParts(payload.d as SplitReady, parts);
      } catch {
        // The machine never learns of this session, so it identifies again, without the damaged cache.
        parts = {};
        payload.op = RECONNECT;
      }
      Object.assign(identify, introduction(this.token, parts));
      setTimeout(storeParts, 0, this.token, parts);
    };
    this.listener = listener;
    document.addEventListener("visibilitychange", this.hurry);
    this.hurry();
  }

  /** Send a command. Without a connection the command is dropped. */
  send(op: number, d: unknown): void {
    if (op === VOICE_STATE) this.machine.urgent = (d as { channel_id: unknown }).channel_id !== null;
    if (this.machine.state === "ready") this.driver.run([{ do: "send", op, d }]);
  }

  /** Send read marks. Return false if this connection cannot take them. */
  sendReadMarks(d: unknown): boolean {
    const canSend = this.machine.state === "ready";
    if (canSend) this.send(READ_MARKS, d);
    return canSend;
  }

  /** End the connection for good. */
  stop(): void {
    document.removeEventListener("visibilitychange", this.hurry);
    this.driver.run(this.machine.stop());
  }

  /** Connect now if the page is visible. */
  readonly hurry = (): void => {
    this.machine.isHidden = document.visibilityState !== "visible";
    if (!this.machine.isHidden) this.connect();
  };

  /** Connect now, even if the page is hidden. */
  connect(): void {
    this.driver.run(this.machine.start(performance.now()));
  }

  /** Log in anew, for a new READY. */
  replaceSession(): void {
    this.driver.run(this.machine.replaceSession(performance.now()));
  }

  /** Log in anew with a token that replaces this connection's. */
  replaceToken(token: string): void {
    this.token = token;
    this.driver.run(this.machine.replaceToken(token, performance.now()));
  }

  /** Wait until a restarted server has time for work that isn't urgent, or until the page is shown or hidden. */
  waitForTurn(work: Deferred): Promise<unknown> {
    return new Promise((done) => {
      setTimeout(done, this.machine.turnMs(work));
      document.addEventListener("visibilitychange", done, { once: true });
    });
  }

  private obtain(output: Exclude<Output, Wire>): void {
    switch (output.do) {
      case "dispatch":
        return this.listener.dispatch(output.name, output.d);
      case "state":
        this.listener.state(output.state);
        return this.monitor.stateChanged(output.state);
      case "void":
        return this.listener.void(output.reason);
    }
  }
}
