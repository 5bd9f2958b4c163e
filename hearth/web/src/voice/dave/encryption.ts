// The page's side of end-to-end encryption: routes one connection's signaling and media to the worker.
import type { Frame } from "../websocket/frames.ts";
import { KeyHolders } from "./keyHolders.ts";
import { acquireWorker, releaseWorker } from "./loader.ts";
import { DAVE_OP, type EncryptionStatus, type FrameEvent, type FromWorker, type OutgoingFrame, type Policy, type ToWorker, type TransformOptions } from "./protocol.ts";

export interface EncryptionListener {
  send(op: number, d: unknown): void;
  status(status: EncryptionStatus): void;
  frame(event: FrameEvent): void;
  /** The worker has failed, and no media passes until the connection is replaced. */
  crashed(repeatedly: boolean): void;
  /** The library couldn't be loaded. The connection that replaces this one goes without it. */
  unavailable(): void;
  /** The gateways disagree about who is in the call. */
  resync(): void;
}

/** A second crash within this time ends the call, since each rejoin changes everyone's keys. */
const CRASH_WINDOW_MS = 120_000;
/** How long it may take to replace a connection whose library failed to load. */
const REPLACEMENT_MS = 15_000;
const SIGNALS = new Set(Object.values(DAVE_OP));

let connectionCount = 0;
let crashedAt = -Infinity;
let unavailableAt = -Infinity;

/** Unless `start` succeeds, media passes unchanged. */
export class Encryption {
  /** Resolves once the library is no longer loading. */
  settled = Promise.resolve();
  readonly keyHolders = new KeyHolders({
    resync: () => this.listener.resync(),
    exposed: (exposed) => this.post({ type: "signal", signal: { exposed } }),
  });
  private readonly listener: EncryptionListener;
  private readonly id = (connectionCount += 1);
  private worker: Worker | null = null;
  /** Messages that wait for the library. */
  private queue: ToWorker[] | null = null;
  /** Until then, the worker's messages belong to an earlier connection. */
  private started = false;
  private closed = false;
  private hasPolicy = false;
  private readonly slots = new WeakMap<RTCRtpTransceiver, string>();
  private slotCount = 0;

  constructor(listener: EncryptionListener) {
    this.listener = listener;
  }

  /** Start loading the library, and return whether this browser expects to encrypt. */
  start(userId: string, channelId: string, required: boolean): boolean {
    const hasJustFailed = performance.now() - unavailableAt < REPLACEMENT_MS;
    unavailableAt = -Infinity;
    const loading = hasJustFailed && !required ? null : acquireWorker();
    if (!loading) return false;
    this.worker = loading.worker;
    this.queue = [{ type: "start", connectionId: this.id, userId, channelId }];
    this.require(required);
    this.settled = loading.loaded.then((isLoaded) => {
      if (this.closed) return;
      if (isLoaded) return this.attach(loading.worker);
      if (!required) unavailableAt = performance.now();
      this.listener.unavailable();
    });
    return true;
  }

  /** Refuse unencrypted media, whatever the voice gateway says. */
  require(required: boolean): void {
    this.post({ type: "signal", signal: { required } });
  }

  /** Observe a message from the voice gateway. */
  signal(op: number, d: unknown): void {
    if (SIGNALS.has(op)) this.post({ type: "signal", signal: { op, d } });
    // A server without DAVE sends no policy.
    if (this.worker || (op !== DAVE_OP.POLICY && (op !== DAVE_OP.SESSION || this.hasPolicy))) return;
    this.hasPolicy = true;
    const { reason = null, user_ids: userIds = [] } = d as Partial<Policy>;
    this.listener.status({ state: "unencrypted", code: "", reason, userIds });
  }

  /** Route a new transceiver through the worker. Chromium bypasses a transform that is set in a later task. */
  protect(transceiver: RTCRtpTransceiver): void {
    const { worker } = this;
    if (!worker) return;
    const { sender, receiver, direction } = transceiver;
    const transform = (slot?: string) => new RTCRtpScriptTransform(worker, { connectionId: this.id, isVideo: receiver.track.kind === "video", slot } satisfies TransformOptions);
    if (direction !== "recvonly") sender.transform = transform();
    if (direction === "sendonly") return;
    this.slotCount += 1;
    this.slots.set(transceiver, `rtc${this.id}.${this.slotCount}`);
    receiver.transform = transform(this.slots.get(transceiver));
  }

  /** Note whose key decrypts a transceiver, or an SSRC on the WebSocket. */
  assign(source: RTCRtpTransceiver | number, userId: string): void {
    this.post({ type: "owner", slot: this.slotOf(source), userId });
  }

  release(source: RTCRtpTransceiver | number): void {
    this.post({ type: "release", slot: this.slotOf(source) });
  }

  encrypt(frame: OutgoingFrame): void {
    if (this.worker) this.post({ type: "encrypt", frame });
    else this.listener.frame({ type: "encrypted", frame });
  }

  decrypt(frame: Frame): void {
    if (this.worker) this.post({ type: "decrypt", slot: this.slotOf(frame.source), frame });
    else this.listener.frame({ type: "decrypted", frame });
  }

  /** Discard the keys. */
  close(): void {
    if (this.closed) return;
    this.post({ type: "stop" });
    this.closed = true;
    this.keyHolders.close();
    releaseWorker();
  }

  private attach(worker: Worker): void {
    worker.onmessage = ({ data }: MessageEvent<FromWorker>) => this.closed || this.dispatch(data);
    worker.onerror = () => {
      if (this.closed) return;
      this.listener.crashed(performance.now() - crashedAt < CRASH_WINDOW_MS);
      crashedAt = performance.now();
    };
    for (const message of this.queue ?? []) worker.postMessage(message);
    this.queue = null;
  }

  private slotOf(source: RTCRtpTransceiver | number): string {
    return typeof source === "number" ? `ws${source}` : (this.slots.get(source) ?? "");
  }

  private post(message: ToWorker): void {
    if (this.closed) return;
    if (this.queue) this.queue.push(message);
    else this.worker?.postMessage(message);
  }

  private report(status: EncryptionStatus): void {
    this.keyHolders.setGroup(status.code, status.code ? status.userIds : [], status.departedIds ?? []);
    this.listener.status(status);
  }

  private dispatch(message: FromWorker): void {
    if (message.type === "started") this.started = message.connectionId === this.id;
    else if (!this.started || message.type === "loaded") return;
    else if (message.type === "send") this.listener.send(message.op, message.d);
    else if (message.type === "status") this.report(message.status);
    else this.listener.frame(message);
  }
}
