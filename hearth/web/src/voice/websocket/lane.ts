// Flow control for one media socket. Only acknowledgments reveal the queues in the kernel and in proxies.
import { decodeFrame, encodeFrame, type Frame, TYPE } from "./frames.ts";
import { ACCEPTS_FRAGMENTS, FRAGMENT, Pacer, type Queued, Reassembler } from "./pacing.ts";

const ACK_INTERVAL_MS = 40;
/** An older message counts as lost, so that a missing acknowledgment can't block the lane for good. */
const EXPIRY_MS = 10_000;
const ROUND_TRIP_SAMPLES = 400;

interface Sent extends Queued {
  serial: number;
  sentAt: number;
}

const bytesOf = (messages: Sent[]) => messages.reduce((sum, { frame }) => sum + frame.payload.length, 0);

/** Times are monotonic milliseconds. */
export class Lane {
  private readonly write: (data: ArrayBuffer) => void;
  private isOpen = false;
  private serial = 0;
  private inFlight: Sent[] = [];
  private pacer = new Pacer();
  private reassembler = new Reassembler();
  private readonly roundTrips: number[] = [];
  private pendingAck: number | null = null;
  private ackedAt = -Infinity;

  constructor(write: (data: ArrayBuffer) => void) {
    this.write = write;
  }

  /** The best of the last few round trips, since the server delays its acknowledgments. */
  get roundTripMs(): number | null {
    return this.roundTrips.length ? Math.round(Math.min(...this.roundTrips.slice(-10))) : null;
  }

  /** Note whether the socket accepts media. Messages in flight are lost with their socket. */
  setOpen(isOpen: boolean): void {
    if (isOpen === this.isOpen) return;
    this.isOpen = isOpen;
    this.inFlight = [];
    this.pacer = new Pacer();
    this.reassembler = new Reassembler();
    this.pendingAck = null;
    // Serial numbers start at 1, so this acknowledges nothing.
    if (isOpen) this.write(encodeFrame({ type: TYPE.ACK, flags: ACCEPTS_FRAGMENTS }));
  }

  /** Return how long a new message would queue, or Infinity while the socket is closed. */
  backlogMs(now: number): number {
    if (!this.isOpen) return Infinity;
    const oldest = this.inFlight.find(({ sentAt }) => now - sentAt < EXPIRY_MS);
    return oldest ? Math.max(0, now - oldest.queuedAt - (this.roundTrips.length ? Math.min(...this.roundTrips) : 0)) : 0;
  }

  send(frame: Omit<Frame, "serial">, now: number): void {
    if (!this.isOpen) return;
    if (frame.type !== TYPE.VIDEO) return this.transmit({ frame, queuedAt: now }, now);
    this.pacer.queue.push({ frame, queuedAt: now });
    this.sendFragments(now);
  }

  requestKeyframe(source: number): void {
    if (this.isOpen) this.write(encodeFrame({ type: TYPE.KEYFRAME_REQUEST, source }));
  }

  /** Return the message, or null unless it's complete. */
  receive(data: ArrayBuffer, now: number): Frame | null {
    const frame = decodeFrame(data);
    if (frame?.type === TYPE.ACK) this.release(frame.serial, now);
    if (frame?.type === TYPE.PING && this.isOpen) this.write(encodeFrame({ type: TYPE.PING, serial: frame.serial }));
    if (frame?.type !== TYPE.AUDIO && frame?.type !== TYPE.VIDEO) return frame;
    this.pendingAck = frame.serial;
    if (frame.type === TYPE.VIDEO && frame.flags & FRAGMENT.ACK_NOW) this.ackedAt = -Infinity;
    this.tick(now);
    return frame.type === TYPE.VIDEO ? this.reassembler.add(frame) : frame;
  }

  /** Send an acknowledgment if one is due. */
  tick(now: number): void {
    if (!this.isOpen || this.pendingAck === null || now - this.ackedAt < ACK_INTERVAL_MS) return;
    this.write(encodeFrame({ type: TYPE.ACK, serial: this.pendingAck }));
    this.pendingAck = null;
    this.ackedAt = now;
  }

  private release(upTo: number, now: number): void {
    const acked = this.inFlight.splice(0, this.inFlight.findIndex(({ serial }) => serial === upTo) + 1);
    const newest = acked.at(-1);
    if (!newest) return;
    if (this.roundTrips.push(now - newest.sentAt) > ROUND_TRIP_SAMPLES) this.roundTrips.shift();
    if (newest.frame.type !== TYPE.VIDEO) return;
    // A window that is mostly unused says nothing about the link.
    this.pacer.update(now - newest.sentAt, newest.frame.flags & FRAGMENT.ACK_NOW ? bytesOf(acked) : 0, now);
    this.sendFragments(now);
  }

  private sendFragments(now: number): void {
    this.inFlight = this.inFlight.filter(({ sentAt }) => now - sentAt < EXPIRY_MS);
    for (let next; (next = this.pacer.take(bytesOf(this.inFlight))); ) this.transmit(next, now);
  }

  private transmit(message: Queued, now: number): void {
    this.serial += 1;
    this.inFlight.push({ ...message, serial: this.serial, sentAt: now });
    this.write(encodeFrame({ ...message.frame, serial: this.serial }));
  }
}
