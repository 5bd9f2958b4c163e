// Sets the jitter buffers of a WebRTC connection: long enough for repairs on a lossy link, and alike for a user's sound and picture.

/** The counters of a received stream, as `getStats` reports them. */
export interface Inbound {
  mid: string;
  kind: string;
  packetsLost?: number;
  nackCount?: number;
  concealedSamples?: number;
  silentConcealedSamples?: number;
  totalSamplesReceived?: number;
  jitterBufferDelay?: number;
  jitterBufferEmittedCount?: number;
}

/** A repair takes a round trip, after a burst of loss has ended. */
const REPAIR_MARGIN_MS = 80;
/** More would make people talk over each other. Slower links get redundant packets, which need no round trip. */
const MAX_REPAIR_BUFFER_MS = 200;
const DAMAGED_SHARE = 0.01;
/** A single burst isn't worth the delay. The buffer grows if another one follows within this time. */
const DAMAGE_MEMORY_MS = 7_000;
/** The buffer shrinks after this long without loss. */
const HOLD_MS = 20_000;
/** Sound takes this much longer than a picture to get from a device to the network, and back out. */
const AUDIO_PIPELINE_MS = 55;
const MAX_SYNC_MS = 500;
/** Each change stretches the audio, so small ones aren't made. */
const MIN_STEP_MS = 20;

class Slot {
  /** The mean time that media has recently spent in the buffer, or null if none has arrived. */
  bufferedMs: number | null = null;
  private last: Inbound | null = null;
  private damagedAt = -Infinity;
  private lossyUntil = -Infinity;

  update(current: Inbound, now: number): void {
    const { last } = this;
    this.last = current;
    if (!last) return;
    const increase = (name: Exclude<keyof Inbound, "mid" | "kind">) => (current[name] ?? 0) - (last[name] ?? 0);
    const emitted = increase("jitterBufferEmittedCount");
    if (emitted > 0) this.bufferedMs = (1000 * increase("jitterBufferDelay")) / emitted;
    // Repaired packets don't count as lost, but their requests show that the link is still bad.
    if (increase("packetsLost") <= 0 && increase("nackCount") <= 0) return;
    // In a large room, a voice that isn't forwarded for a while looks lost too, but is concealed with silence.
    const isDamaged =
      increase("concealedSamples") - increase("silentConcealedSamples") > DAMAGED_SHARE * increase("totalSamplesReceived");
    if (this.isLossy(now) || (isDamaged && now - this.damagedAt < DAMAGE_MEMORY_MS)) this.lossyUntil = now + HOLD_MS;
    if (isDamaged) this.damagedAt = now;
  }

  isLossy(now: number): boolean {
    return now < this.lossyUntil;
  }
}

/** Browsers synchronize only tracks that were negotiated as a pair, but any slot can carry any user. */
export class Playout {
  private readonly slots = new Map<string, Slot>();
  private readonly owners = new Map<string, string>();
  private readonly pc: Pick<RTCPeerConnection, "getTransceivers">;

  constructor(pc: Pick<RTCPeerConnection, "getTransceivers">) {
    this.pc = pc;
  }

  /** Note whose media a section carries. Without this, all sections are one user's. */
  assign(mid: string, userId: string): void {
    this.owners.set(mid, userId);
  }

  /** Follow the connection's latest statistics. */
  adjust(stats: RTCStatsReport, roundTripMs: number | null, now: number): void {
    const streams: Inbound[] = [];
    stats.forEach((entry: Inbound & RTCStats) => entry.type === "inbound-rtp" && streams.push(entry));
    const targets = this.chooseTargets(streams, roundTripMs ?? 0, now);
    for (const { mid, receiver } of this.pc.getTransceivers()) {
      const target = targets.get(mid ?? "");
      if (target !== undefined && Math.abs(target - (receiver.jitterBufferTarget ?? 0)) >= MIN_STEP_MS)
        receiver.jitterBufferTarget = target;
    }
  }

  /** Return the least delay that each section should have. */
  private chooseTargets(streams: Inbound[], roundTripMs: number, now: number): Map<string, number> {
    const targets = new Map<string, number>();
    const soundMs = new Map<string | undefined, number>();
    for (const stream of streams.filter(({ kind }) => kind === "audio")) {
      const slot = this.slots.get(stream.mid) ?? new Slot();
      this.slots.set(stream.mid, slot);
      slot.update(stream, now);
      targets.set(stream.mid, slot.isLossy(now) ? Math.min(MAX_REPAIR_BUFFER_MS, roundTripMs + REPAIR_MARGIN_MS) : 0);
      const owner = this.owners.get(stream.mid);
      if (slot.bufferedMs !== null) soundMs.set(owner, Math.max(soundMs.get(owner) ?? 0, slot.bufferedMs + AUDIO_PIPELINE_MS));
    }
    for (const { mid } of streams.filter(({ kind }) => kind === "video")) {
      targets.set(mid, Math.round(Math.min(MAX_SYNC_MS, soundMs.get(this.owners.get(mid)) ?? 0)));
    }
    return targets;
  }
}
