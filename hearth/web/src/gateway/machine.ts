// The client's side of Gateway v10 as a pure state machine: each input returns the outputs to run.
import { type ClockCorrection, setClockCorrections } from "../core/api/snowflake.ts";
import { GATEWAY_FORM } from "../core/api/early.ts";
import { gateway } from "../i18n/gateway.ts";
import type { Wire } from "./driver.ts";
import { Line } from "./line.ts";

/** An output of the machine. */
export type Output =
  | Wire
  | { do: "dispatch"; name: string; d: unknown }
  | { do: "state"; state: State }
  | { do: "void"; reason: string };

/** `waiting`: no connection until the next attempt. `ready`: events arrive. `over`: no further attempts. */
export type State = "connecting" | "waiting" | "ready" | "over";

export interface Payload {
  op: number;
  d: unknown;
  s?: number | null;
  t?: string | null;
}

export const OP = { DISPATCH: 0, HEARTBEAT: 1, IDENTIFY: 2, RESUME: 6, RECONNECT: 7, INVALID: 9, HELLO: 10, ACK: 11 };
export const READ_MARKS = 100;
const LONGEST_WAIT_MS = 15_000;
/** Longest pause before IDENTIFY is repeated. */
const REFUSED_MS = 1_500;
const HELLO_MS = 15_000;
/** When a page returns, in multiples of the server's spread: after RECONNECT, and after a loss without notice. */
const RETURN = { call: [0, 0, 0, 0], visible: [0.2, 0.4, 0, 0], hidden: [0.8, 1.8, 1.5, 3.5] } as const;
/** When a page does work that can wait, in multiples of the spread. Downloading a new client costs the server eight resumes. */
const TURNS = { request: { visible: [1, 3], hidden: [3, 30] }, download: { visible: [0, 20], hidden: [0, 90] } } as const;
export type Deferred = keyof typeof TURNS;
/** Close codes after which another attempt would fail too. */
const FINAL = new Map([
  [4004, gateway.loggedOut],
  [4012, gateway.old],
  [4015, gateway.windows],
]);
/** Close codes that end the session. */
const SESSION_GONE = new Set([4007, 4009, 4003]);

/** The connection of one person. It always goes to the server of the page. Times are monotonic milliseconds; `random` gives 0 ≤ x < 1. */
export class Machine {
  state: State = "waiting";
  /** Whether the person is in voice. */
  urgent = false;
  isHidden = false;
  /** The time that the server needs to take all of its clients back (docs/develop/design/overload.md). */
  spreadMs = 0;
  /** Whether the server has queued this socket as that of a hidden page. */
  private isQueuedLast = false;
  readonly url: string;
  private readonly identify: Record<string, unknown>;
  private readonly random: () => number;
  private session: string | null = null;
  seq: number | null = null;
  private readonly line: Line;
  private identifyAt: number | null = null;

  constructor(url: string, identify: Record<string, unknown>, random: () => number) {
    this.url = url;
    this.identify = identify;
    this.random = random;
    this.line = new Line(HELLO_MS, LONGEST_WAIT_MS, random);
    // Browsers delay a socket after each failure, Firefox by this factor, so more attempts would gain nothing.
    this.line.growth = 1.5;
  }

  /** Connect now, without the rest of the pause. */
  start(now: number): Output[] {
    if (this.state === "over" || (this.line.up && (this.isHidden || !this.isQueuedLast))) return [];
    return this.connect(now);
  }

  /** Handle an opened socket. */
  opened(now: number): Output[] {
    this.line.opened(now);
    return [];
  }

  /** Handle a message of the server. */
  receive(payload: Payload, now: number): Output[] {
    const { op, d } = payload;
    if (typeof payload.s === "number") this.seq = payload.s;
    const spreadMs = op === OP.DISPATCH ? undefined : (d as { spread_ms?: number } | null)?.spread_ms;
    // A server that has just started doesn't know yet how many will come.
    this.spreadMs = Math.max(spreadMs ?? this.spreadMs, op === OP.HELLO ? this.spreadMs : 0);
    switch (op) {
      case OP.HELLO:
        this.line.hello((d as { heartbeat_interval: number }).heartbeat_interval, now);
        // After a correction, the times that the page has loaded are wrong, so it starts over.
        if (setClockCorrections((d as { clock_corrections?: ClockCorrection[] }).clock_corrections ?? [])) this.forget();
        return this.introduce();
      case OP.ACK:
        this.line.acknowledged();
        return [];
      case READ_MARKS:
        return this.dispatch("READ_MARKS_STORED", d);
      case OP.HEARTBEAT:
        return [this.beat()];
      case OP.RECONNECT:
        return this.giveUp(now, spreadMs ?? 0);
      case OP.INVALID: {
        const isLost = this.session && d !== true;
        if (d !== true) this.forget();
        // The server's queue orders the logins, and a hidden page's timer would be late.
        if (isLost) return this.introduce();
        this.identifyAt = now + REFUSED_MS * (0.2 + 0.8 * this.random());
        return [];
      }
      case OP.DISPATCH:
        return this.dispatch(payload.t ?? "", d);
      default:
        return [];
    }
  }

  /** Handle a closed or failed socket. Repeated calls change nothing. `announcedMs` is the spread of a RECONNECT. */
  closed(code: number, now: number, announcedMs?: number): Output[] {
    if (this.state === "over" || this.line.waits) return [];
    this.identifyAt = null;
    const reason = FINAL.get(code);
    if (reason !== undefined) {
      this.line.end();
      this.state = "over";
      return [{ do: "state", state: "over" }, { do: "void", reason }];
    }
    if (SESSION_GONE.has(code)) this.forget();
    const [from, to] = RETURN[this.priority()].slice(announcedMs === undefined ? 2 : 0) as [number, number];
    this.line.retry(now, (announcedMs ?? this.spreadMs) * (from + (to - from) * this.random()));
    return this.turn("waiting");
  }

  /** Return the time of the next tick, or null for none. */
  wakeAt(): number | null {
    const at = Math.min(...this.line.times(), this.identifyAt ?? Infinity);
    return at === Infinity ? null : at;
  }

  /** Run what is due. */
  tick(now: number): Output[] {
    const due = this.line.tick(now);
    if (due === "connect") return this.connect(now);
    if (due === "give up") return this.giveUp(now);
    if (due === "beat") return [this.beat()];
    if (this.identifyAt !== null && now >= this.identifyAt) {
      this.identifyAt = null;
      return this.introduce();
    }
    return [];
  }

  /** End the connection for good. */
  stop(): Output[] {
    this.state = "over";
    this.line.end();
    this.identifyAt = null;
    return [{ do: "close", code: 1000 }, { do: "state", state: "over" }];
  }

  /** Replace the socket. The session is resumed on the new one. */
  connect(now: number): Output[] {
    this.line.end();
    // A page that gave up in a crowd would lose its place in the server's queue.
    this.line.connecting(now, this.crowdMs());
    this.identifyAt = null;
    this.isQueuedLast = false;
    return [...this.turn("connecting"), { do: "connect", url: this.url + GATEWAY_FORM }];
  }

  /** Replace the session, because the page needs a new READY. */
  replaceSession(now: number): Output[] {
    this.forget();
    return this.connect(now);
  }

  /** Log in with a new token, even if the server has just refused the old one. */
  replaceToken(token: string, now: number): Output[] {
    this.identify.token = token;
    return this.replaceSession(now);
  }

  /** Start over with short pauses. The first attempt on a new network often comes too early. */
  resetBackoff(): void {
    this.line.tries = 0;
  }

  /** Return how long a crowd may delay this page's return. */
  crowdMs(): number {
    return this.spreadMs * (this.isHidden ? 3 : 1);
  }

  /** Return a random delay for work that all pages have after a restart. */
  turnMs(work: Deferred): number {
    const [from, to] = TURNS[work][this.isHidden ? "hidden" : "visible"];
    return this.spreadMs * (from + (to - from) * this.random());
  }

  private priority(): keyof typeof RETURN {
    return this.urgent ? "call" : this.isHidden ? "hidden" : "visible";
  }

  private introduce(): Output[] {
    const priority = this.priority();
    this.isQueuedLast = priority === "hidden";
    if (this.session) {
      const { token } = this.identify;
      return [{ do: "send", op: OP.RESUME, d: { token, session_id: this.session, seq: this.seq, priority } }];
    }
    return [{ do: "send", op: OP.IDENTIFY, d: { ...this.identify, priority } }];
  }

  private dispatch(name: string, d: unknown): Output[] {
    const out: Output[] = [];
    if (name === "READY") {
      const { session_id } = d as { session_id: string };
      this.session = session_id;
    }
    out.push({ do: "dispatch", name, d });
    if (name === "READY" || name === "RESUMED") {
      this.line.tries = 0;
      this.isQueuedLast = false;
      out.push(...this.turn("ready"));
    }
    return out;
  }

  beat(): Output {
    return { do: "send", op: OP.HEARTBEAT, d: this.seq };
  }

  private giveUp(now: number, announcedMs?: number): Output[] {
    return [{ do: "close", code: 4000 }, ...this.closed(4000, now, announcedMs)];
  }

  private turn(state: State): Output[] {
    if (this.state === state) return [];
    this.state = state;
    return [{ do: "state", state }];
  }

  private forget(): void {
    this.session = this.seq = null;
  }
}
