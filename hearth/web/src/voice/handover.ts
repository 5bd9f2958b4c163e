// Decides when a private call uses the direct connection, and when the server's. Sound and video change over one by
// one, each after it has arrived directly (docs/develop/design/voice.md). This is a pure state machine.

export type Output =
  /** Tell the other person what arrives directly. */
  | { do: "flows"; sound: boolean; streams: number[] }
  /** Play the other person's sound from the direct connection, or from the server's. */
  | { do: "hear"; direct: boolean }
  /** Show these streams from the direct connection, and all others from the server's. */
  | { do: "look"; streams: number[] }
  /** Stop sending this sound and video to the server, because it arrives directly. */
  | { do: "hold"; sound: boolean; streams: number[] }
  /** The direct connection could not be made, or broke. */
  | { do: "failed" }
  | { do: "close" };

/** How often arrived packets must be counted. */
export const EVERY_MS = 150;
/** Maximum time to connect. */
const CONNECT_MS = 15_000;
/** How many packets must arrive before the sound changes over. */
const SOUND_PACKETS = 10;
/** After this many counts without a packet of sound, the connection counts as broken. */
const QUIET_COUNTS = 5;
/** How long after the end sound and pictures arrive from the server, even if this device is busy. Then the connection is closed. */
const CLOSE_MS = 3_000;

/** One direct connection. Times are monotonic milliseconds, and video is named by its SSRC. */
export class Handover {
  private phase: "beside" | "ending" | "over" = "beside";
  private readonly began: number;
  private endedAt = 0;
  private connected = false;
  private hears = false;
  private looks: number[] = [];
  private held = false;
  private soundAt: number | null = null;
  private lastSound = 0;
  private quiet = 0;
  private readonly first = new Map<number, number>();

  constructor(now: number) {
    this.began = now;
  }

  /** Whether anything is carried directly in either direction. */
  get carries(): boolean {
    return this.hears || this.looks.length > 0 || this.held;
  }

  /** Note the browser's connection state. */
  state(state: RTCPeerConnectionState): Output[] {
    if (state === "connected") this.connected = true;
    return state === "disconnected" || state === "failed" || state === "closed" ? this.lost() : [];
  }

  /** Note the packets of sound, and the complete pictures of each stream, that have arrived directly. */
  counted(sound: number, pictures: Map<number, number>): Output[] {
    if (this.phase === "over") return [];
    this.soundAt ??= sound;
    this.quiet = sound > this.lastSound ? 0 : this.quiet + 1;
    this.lastSound = sound;
    if (this.phase === "ending") return this.quiet > 0 ? this.hear(false) : [];
    if (this.hears && this.quiet >= QUIET_COUNTS) return this.lost();
    const hears = this.hears || sound - this.soundAt >= SOUND_PACKETS;
    const looks: number[] = [];
    for (const [ssrc, whole] of pictures) {
      const first = this.first.get(ssrc) ?? whole;
      this.first.set(ssrc, first);
      if (whole > first) looks.push(ssrc);
    }
    const outputs = [...this.hear(hears), ...this.look(looks)];
    return outputs.length ? [...outputs, { do: "flows", sound: hears, streams: looks }] : [];
  }

  /** Note what arrives at the other person. */
  told(sound: boolean, streams: number[]): Output[] {
    if (this.phase !== "beside") return [];
    this.held = sound || streams.length > 0;
    return [{ do: "hold", sound, streams }];
  }

  /** End the direct connection. Everything is sent to the server again, which takes over. */
  end(now: number): Output[] {
    if (this.phase !== "beside") return [];
    if (!this.carries) return this.gone();
    this.phase = "ending";
    this.endedAt = now;
    // A broken connection cannot bridge the gap.
    return [...this.release(), ...(this.quiet > 0 ? this.hear(false) : [])];
  }

  /** Close at once: the other person has left. */
  gone(): Output[] {
    if (this.phase === "over") return [];
    this.phase = "over";
    return [...this.release(), ...this.hear(false), ...this.look([]), { do: "close" }];
  }

  /** Note that the other person's sound arrives from the server again. */
  served(): Output[] {
    return this.phase === "ending" ? this.hear(false) : [];
  }

  tick(now: number): Output[] {
    if (this.phase === "beside" && !this.connected && now - this.began >= CONNECT_MS) return this.lost();
    return this.phase === "ending" && now - this.endedAt >= CLOSE_MS ? this.gone() : [];
  }

  private lost(): Output[] {
    return this.phase === "beside" ? [...this.gone(), { do: "failed" }] : this.gone();
  }

  private release(): Output[] {
    if (!this.held) return [];
    this.held = false;
    return [{ do: "hold", sound: false, streams: [] }];
  }

  private hear(direct: boolean): Output[] {
    if (this.hears === direct) return [];
    this.hears = direct;
    return [{ do: "hear", direct }];
  }

  private look(streams: number[]): Output[] {
    if (streams.length === this.looks.length && streams.every((ssrc) => this.looks.includes(ssrc))) return [];
    this.looks = streams;
    return [{ do: "look", streams }];
  }
}
