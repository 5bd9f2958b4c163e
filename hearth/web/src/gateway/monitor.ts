// Decides whether the connection is dead or only slow, for the gateway, requests and calls.
//
// Time alone can't tell the two apart, so an open connection counts as dead only if another one overtakes it.
// See "Bad connections" in docs/develop/design/web-client.md.
import { GATEWAY_FORM } from "../core/api/early.ts";
import { announce, type Doubt } from "../core/api/link.ts";
import { OP, type State } from "./machine.ts";
import { probeHangs, sweepPool } from "./pool.ts";
import type { Connection } from "./socket.ts";

/** Time for the server's answer, on top of the network's round trips. */
const ANSWER_MS = 250;
/** A new network's round trip is unknown. If this is too short, it only costs an unused socket. */
const ASSUMED_ROUND_TRIP_MS = 400;
/** A longer wait was an outage, which says nothing about the link's speed. */
const MAX_ROUND_TRIP_MS = 2000;
const MIN_TEST_INTERVAL_MS = 1000;
const MIN_POOL_TEST_INTERVAL_MS = 15_000;
/** After this time, TCP retries so rarely that a new socket finds a returning network sooner. */
const MAX_SPARE_MS = 8000;
/** The user is told after this time without an answer, on top of the round trips. */
const SILENT_MS = 3000;
/** The silence that starts a test, because iOS reports no change of network. A hidden page waits for a late heartbeat. */
const QUIET_MS = { touch: 5000, visible: 15_000, hidden: 50_000 };
/** The same during a login, where one large event can fill a slow link. It doubles with each replaced socket. */
const LOGIN_QUIET_MS = 10_000;
/** How long successive sockets may take to open. The last one gets the machine's full timeout, for very slow links. */
const OPENING_MS = [4000, MAX_SPARE_MS, MAX_SPARE_MS, Infinity];

/** Average time between the tests of a call in a cluster (docs/develop/design/voice.md). */
const CALL_INTERVAL_MS = 1500;
/** Their pause after spare sockets were needed, so that a slow server gets few of them. */
const CALL_REST_MS = 10_000;
/** How long before its time such a test may run, by its cause. */
const CALL_EARLY_MS = { silence: 0, "sound stopped": 2 * CALL_INTERVAL_MS, "room gone": Infinity };

/** A heartbeat that awaits its answer. */
interface Test {
  startedAt: number;
  roundTripMs: number;
  /** The extra wait before the first spare socket. */
  crowdMs: number;
  spare?: WebSocket;
  spareCount: number;
  spareTimer?: ReturnType<typeof setTimeout>;
  silenceTimer?: ReturnType<typeof setTimeout>;
}

/** Return the time for a new connection and its first response. */
const handshakeMs = (roundTripMs: number) => ANSWER_MS + 4 * roundTripMs;

async function testPool(roundTripMs: number): Promise<void> {
  if (!(await probeHangs(handshakeMs(roundTripMs)))) return announce("slow");
  announce("stale");
  sweepPool(ANSWER_MS + roundTripMs);
}

/** Handle a doubt on the login page, which has only requests. */
export function checkWithoutGateway(cause: Doubt): void {
  if (cause !== "new network") return;
  void testPool(ASSUMED_ROUND_TRIP_MS);
  announce("recovered");
}

export class Monitor {
  private readonly connection: Connection;
  private test: Test | undefined;
  private pending: PromiseWithResolvers<void> | undefined;
  private roundTripMs = ASSUMED_ROUND_TRIP_MS;
  /** When the current socket was created, or last delivered something. */
  private heardAt = 0;
  private testedAt = -Infinity;
  private nextCallTestAt = 0;
  private nextPoolTestAt = 0;
  /** A doubt that came too soon after the last test. */
  private deferred: Doubt | undefined;
  private wantsPoolTest = false;
  /** Whether the network has changed or fallen silent since the last answer. */
  private isDisrupted = false;
  /** Sockets that never opened, and open ones that were replaced, since the session was last ready. */
  private hungCount = 0;
  private replacedCount = 0;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Resolves when the running test ends, or the server counts as silent. */
  get verdict(): Promise<void> | undefined {
    return this.pending?.promise;
  }

  check(cause: Doubt): void {
    if (cause === "new network" || cause === "wake") return this.startOver(cause);
    if (cause === "hint") this.connection.hurry();
    if (this.connection.machine.state !== "ready") return;
    if (cause === "stuck request") this.wantsPoolTest = true;
    if (this.test) return;
    if (performance.now() - this.testedAt < MIN_TEST_INTERVAL_MS) this.deferred = cause;
    else if (cause === "hint") this.startTest(ASSUMED_ROUND_TRIP_MS);
    // A busy server gives all of its pages these doubts at once.
    else this.startTest(this.roundTripMs, this.crowdMs());
  }

  /** Test for a call, which knows its round trip, and must leave a hung node within a second. */
  checkForCall(cause: keyof typeof CALL_EARLY_MS, roundTripMs: number): void {
    const now = performance.now();
    if (this.test || this.connection.machine.state !== "ready" || now < this.nextCallTestAt - CALL_EARLY_MS[cause]) return;
    this.nextCallTestAt = Math.max(this.nextCallTestAt, now) + CALL_INTERVAL_MS;
    this.startTest(roundTripMs);
  }

  /** Race a spare socket at once, because a call's own heartbeat is late already. */
  raceForCall(roundTripMs: number): void {
    if (this.connection.machine.state !== "ready" || this.test?.spareCount) return;
    const isResting = performance.now() < this.nextCallTestAt - CALL_EARLY_MS["sound stopped"];
    if (isResting) return this.check("stalled call");
    this.openSpare(this.startTest(roundTripMs));
  }

  /** Look for the trouble that no event reports. Call this about once a second. */
  tick(): void {
    const { machine } = this.connection;
    const quietMs = performance.now() - this.heardAt;
    if (this.test) return;
    if (machine.state === "ready") {
      if (this.deferred) this.check(this.deferred);
      else if (quietMs >= this.maxQuietMs()) this.check("quiet");
      return;
    }
    if (machine.state !== "connecting" || (machine.isHidden && !machine.urgent)) return;
    // A page that gave up in a crowd would lose its place in the server's queue.
    const overdueMs = quietMs - 3 * machine.crowdMs();
    if (this.isOpen()) {
      if (overdueMs >= LOGIN_QUIET_MS * 2 ** this.replacedCount) this.startTest(this.roundTripMs);
    } else if (overdueMs >= (OPENING_MS[this.hungCount] ?? Infinity)) {
      this.hungCount += 1;
      this.reconnect();
    }
  }

  /** Note a message on the current socket. */
  heard(op: number): void {
    const waitedMs = performance.now() - this.heardAt;
    this.heardAt = performance.now();
    if (op === OP.HELLO && this.isDisrupted) this.declareDead(waitedMs);
    if (!this.test) return;
    if (op === OP.ACK) this.declareAlive(this.test);
    // An event proves little, because a thawed page still gets those that arrived before its socket died.
    else this.awaitAnswer(this.test);
  }

  stateChanged(state: State): void {
    this.heardAt = performance.now();
    this.endTest();
    this.settle();
    if (state === "connecting") return;
    this.hungCount = 0;
    if (state !== "ready") return;
    this.replacedCount = 0;
    this.isDisrupted = false;
    announce("recovered");
  }

  /** Drop the running test, attempt or pause, because it belongs to another network or time. */
  private startOver(cause: "new network" | "wake"): void {
    const { machine } = this.connection;
    // The connection has ended, or it's that of a background tab that nobody has looked at yet.
    if (machine.wakeAt() === null) return;
    this.nextPoolTestAt = 0;
    this.hungCount = 0;
    machine.resetBackoff();
    if (cause === "new network") this.isDisrupted = true;

    const isOldAttempt = performance.now() - this.heardAt > handshakeMs(this.roundTripMs);
    if (this.isOpen()) this.startTest(ASSUMED_ROUND_TRIP_MS);
    else if (cause === "new network" || machine.state === "waiting" || isOldAttempt) this.reconnect();
    if (cause === "new network") announce("moved");
  }

  private startTest(roundTripMs: number, crowdMs = 0): Test {
    const { driver, machine } = this.connection;
    this.endTest();
    this.deferred = undefined;
    this.testedAt = performance.now();
    this.pending ??= Promise.withResolvers();
    const test = { startedAt: this.testedAt, roundTripMs, crowdMs, spareCount: 0 };
    this.test = test;
    this.awaitAnswer(test);
    driver.run([machine.beat()]);
    return test;
  }

  private awaitAnswer(test: Test): void {
    this.stopWaiting(test);
    const answerMs = ANSWER_MS + 2 * test.roundTripMs + test.crowdMs;
    test.spareTimer = setTimeout(() => this.openSpare(test), answerMs);
    // A server on the same machine or network may answer although the browser is offline.
    const silentMs = navigator.onLine ? SILENT_MS + 2 * this.roundTripMs : answerMs;
    test.silenceTimer = setTimeout(() => this.declareSilent(), silentMs);
  }

  private openSpare(test: Test): void {
    const { driver, machine } = this.connection;
    const startedAt = performance.now();
    announce("suspect");
    clearTimeout(test.spareTimer);
    // Browsers open one socket at a time, so the last one must end first.
    test.spare?.close();
    const socket = new WebSocket(machine.url + GATEWAY_FORM);
    test.spare = socket;
    socket.onopen = () => {
      if (test.spare !== socket) return;
      test.spare = undefined;
      driver.early = { socket, frames: [] };
      this.replacedCount += 1;
      this.reconnect();
      this.declareDead(performance.now() - startedAt);
    };
    const timeoutMs = Math.min(handshakeMs(test.roundTripMs) * 2 ** test.spareCount, MAX_SPARE_MS);
    test.spareTimer = setTimeout(() => this.openSpare(test), timeoutMs + this.crowdMs());
    test.spareCount += 1;
  }

  private declareAlive(test: Test): void {
    const now = performance.now();
    const tookMs = now - test.startedAt;
    this.roundTripMs = Math.min(Math.max(tookMs, ASSUMED_ROUND_TRIP_MS), MAX_ROUND_TRIP_MS);
    this.endTest();
    this.settle();
    announce("alive");
    if (this.isDisrupted) announce("recovered");
    this.isDisrupted = false;

    // If the heartbeat was late too, the link or the server is slow, and more requests would make it worse.
    if (this.wantsPoolTest && tookMs < 2 * ASSUMED_ROUND_TRIP_MS && now >= this.nextPoolTestAt) {
      this.nextPoolTestAt = now + MIN_POOL_TEST_INTERVAL_MS + 3 * this.crowdMs();
      void testPool(this.roundTripMs);
    }
    this.wantsPoolTest = false;
  }

  private declareSilent(): void {
    this.isDisrupted = true;
    this.settle();
    announce("silent");
  }

  /** `openingMs` is the time that the new socket took. */
  private declareDead(openingMs: number): void {
    this.isDisrupted = false;
    this.wantsPoolTest = false;
    this.nextPoolTestAt = 0;
    announce("dead");
    sweepPool(ANSWER_MS + Math.min(openingMs, ASSUMED_ROUND_TRIP_MS));
  }

  private reconnect(): void {
    const { driver, machine } = this.connection;
    this.endTest();
    this.settle();
    this.heardAt = performance.now();
    driver.run(machine.connect(this.heardAt));
  }

  private stopWaiting(test: Test): void {
    clearTimeout(test.spareTimer);
    clearTimeout(test.silenceTimer);
    test.spare?.close();
    test.spare = undefined;
  }

  private endTest(): void {
    if (!this.test) return;
    if (this.test.spareCount) this.nextCallTestAt = performance.now() + CALL_REST_MS;
    this.stopWaiting(this.test);
    this.test = undefined;
  }

  private settle(): void {
    this.pending?.resolve();
    this.pending = undefined;
  }

  private isOpen(): boolean {
    return this.connection.driver.socket?.readyState === WebSocket.OPEN;
  }

  private maxQuietMs(): number {
    if (this.connection.machine.isHidden) return QUIET_MS.hidden;
    return navigator.maxTouchPoints ? QUIET_MS.touch : QUIET_MS.visible;
  }

  /** Return a random wait that grows with the server's size. Calls don't wait. */
  private crowdMs(): number {
    const { machine } = this.connection;
    return machine.urgent ? 0 : machine.crowdMs() * (1 + Math.random());
  }
}
