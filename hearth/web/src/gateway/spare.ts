// Moves the main gateway away from a dead network, or from a machine that hangs (docs/develop/design/voice.md).
import { GATEWAY_FORM } from "../core/api/early.ts";
import type { Connection } from "./socket.ts";

const HEARTBEAT = 1;
/** Average time between two extra heartbeats. They take about a third of the gateway's rate limit. */
const CHECK_MS = 1_500;
/** Time for the answer to a heartbeat, and for the first handshake, on top of the network's round trips. */
const ANSWER_MS = 250;
/** Maximum spare sockets for one unanswered heartbeat. Each one gets twice the time of the one before. */
const MOST_SOCKETS = 4;
/** Pause after spare sockets were needed, so that a slow server gets few of them. */
const REST_MS = 10_000;

/** How long before its time a check may run, by its cause. */
const EARLY_MS = { silence: 0, "sound stopped": 2 * CHECK_MS, "room gone": Infinity, hint: 0, "new network": Infinity };

const spares = new WeakMap<Connection, Spare>();

/** Opens another socket if a connection does not answer. The connection stays unless the other socket is faster. */
export class Spare {
  private readonly connection: Connection;
  /** The time of the next check. */
  private nextAt = 0;
  /** Ends the check that is under way. */
  private cancel: (() => void) | null = null;
  /** Whether a room is gone. No call is left to ask again, so an unanswered check repeats itself. */
  private gone = false;
  private repeat: ReturnType<typeof setTimeout> | undefined;

  private constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Return the one `Spare` of a connection, so that its pauses outlast a call. */
  static of(connection: Connection): Spare {
    const spare = spares.get(connection) ?? new Spare(connection);
    spares.set(connection, spare);
    return spare;
  }

  /** Send a heartbeat, unless the last one was a moment ago. Without an answer, try other sockets. */
  check(cause: keyof typeof EARLY_MS, roundTripMs: number): void {
    const { machine, driver } = this.connection;
    const [old, began] = [driver.socket, performance.now()];
    if (!old || machine.state !== "ready") return;
    const gone = this.gone || cause === "room gone";
    // The sockets of an earlier check went to the old network.
    if (cause === "new network") this.cancel?.();
    this.gone = gone;
    if (this.cancel || began < this.nextAt - EARLY_MS[cause]) return;
    let spare: WebSocket | null = null;
    let tries = 0;
    const current = () => driver.socket === old && machine.state === "ready";

    const end = () => {
      clearTimeout(timer);
      old.removeEventListener("message", end);
      spare?.close();
      this.cancel = null;
      this.gone = false;
      this.nextAt = tries ? performance.now() + REST_MS : Math.max(this.nextAt, began) + CHECK_MS;
    };

    const adopt = () => {
      if (spare && current()) {
        driver.early = { socket: spare, frames: [] };
        spare = null;
        driver.run(machine.connect(performance.now()));
      }
      end();
    };

    // The proxy may choose the same machine again. Browsers open one socket at a time, so the last one must end first.
    const attempt = () => {
      if (tries === MOST_SOCKETS && this.gone) {
        clearTimeout(this.repeat);
        this.repeat = setTimeout(() => current() && this.check("room gone", roundTripMs), REST_MS);
      }
      if (tries === MOST_SOCKETS || !current()) return end();
      spare?.close();
      spare = new WebSocket(machine.url + GATEWAY_FORM);
      spare.onopen = adopt;
      timer = setTimeout(attempt, (ANSWER_MS + 4 * roundTripMs) * 2 ** tries);
      tries += 1;
    };

    let timer = setTimeout(attempt, ANSWER_MS + 2 * roundTripMs);
    this.cancel = end;
    old.addEventListener("message", end);
    this.connection.send(HEARTBEAT, machine.seq);
  }
}
