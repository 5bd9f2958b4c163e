// The direct connection to the other person of a private call. It exists beside the one to the server (docs/develop/design/voice.md).
import { SCREEN_AUDIO_BITRATE } from "../core/voice/quality.ts";
import { Counting } from "./counting.ts";
import type { Encryption } from "./dave/encryption.ts";
import { EVERY_MS, Handover, type Output } from "./handover.ts";
import { DIRECT } from "./hearing.ts";
import { Playout } from "./playout.ts";
import type { Counted } from "./quality.ts";
import { encodeScreen, type ScreenEncoding } from "./screen/encoding.ts";
import { askForStereo, preferPayloadType, withAudioNack } from "./sdp.ts";
import type { VideoSample } from "./videoSampler.ts";

/** The content of a direct connection, in the order of its sections. */
const KINDS = ["microphone", "sound", "camera", "screen"] as const;
export type Kind = (typeof KINDS)[number];
export type Pictured = "camera" | "screen";

/** Messages from the server, and those of the other person that it passes on. */
export type Told =
  | { type: "begin"; id: number; user_id: string; offers: boolean; ice_servers: RTCIceServer[] }
  | { type: "end"; id: number }
  | { type: "description"; id: number; kind: "offer" | "answer"; sdp: string }
  | { type: "candidates"; id: number; candidates: { candidate: string; mid: string }[] }
  | { type: "flows"; id: number; sound: boolean; streams: number[] };

/** Messages to the server. */
export type Word = { type: "allow"; on: boolean } | Exclude<Told, { type: "begin" | "end" }>;

/** For each section, a mark that changes when sound arrives. */
type Marks = (number | undefined)[];

export function marksOf(sections: RTCRtpTransceiver[]): Marks {
  return sections.map((one) => one.receiver.getSynchronizationSources()[0]?.rtpTimestamp);
}

export interface DirectListener {
  /** The server relays the certificate fingerprints, so DTLS alone isn't end-to-end encryption. */
  encryption: Pick<Encryption, "protect" | "assign" | "release">;
  say(word: Word): void;
  /** Return the tracks that the person sends now. */
  tracks(): Record<Kind, MediaStreamTrack | null>;
  /** Return the SSRCs of the person's own video, and whether the other person wants it. */
  mine(): Partial<Record<Pictured, { ssrc: number; wanted: boolean }>>;
  screenEncoding(): ScreenEncoding;
  /** Return the SSRCs of the other person's video. */
  theirs(): Partial<Record<Pictured, number>>;
  /** A track for the other person's sound exists. It must stay silent until `hear`. */
  heard(name: string, track: MediaStreamTrack): void;
  hear(direct: boolean): void;
  /** Return the marks of the sound that the server sends. */
  served(): Marks;
  /** These streams now arrive by the other connection. */
  changed(streams: number[]): void;
  hold(sound: boolean, streams: number[]): void;
  speaking(on: boolean): void;
  failed(): void;
  over(): void;
}

/** The lowest level of speech, from 0 to 1. The server uses the same. */
const LOUD = 10 ** (-50 / 20);
const HANG_MS = 350;
/** Addresses are collected for this time and sent as one message. */
const LOT_MS = 50;
const MOST_IN_LOT = 16;
/** Longer descriptions are rejected by the server. */
const LONGEST_SDP = 24 * 1024;
const LONGEST_CANDIDATE = 512;
/** How many addresses of the other person are tried, so that nobody can abuse this browser as a scanner. */
const MOST_TRIED = 32;
const CAMERA_BITS = 2_500_000;

export class Direct {
  readonly id: number;
  readonly userId: string;
  hears = false;
  private readonly offers: boolean;
  private readonly listener: DirectListener;
  private readonly pc: RTCPeerConnection;
  private readonly handover = new Handover(performance.now());
  private readonly counting = new Counting();
  private readonly playout: Playout;
  private readonly timer: ReturnType<typeof setInterval>;
  private lotTimer: ReturnType<typeof setTimeout> | undefined;
  private lot: { candidate: string; mid: string }[] = [];
  private early: RTCIceCandidateInit[] = [];
  private tried = 0;
  private ours: RTCRtpTransceiver[] = [];
  private looks: number[] = [];
  private looking = false;
  /** The marks at the end of the connection, here and at the server. */
  private last: [Marks, Marks] = [[], []];
  private speaks = false;
  private loudAt = -HANG_MS;

  constructor(begin: Extract<Told, { type: "begin" }>, listener: DirectListener) {
    this.id = begin.id;
    this.userId = begin.user_id;
    this.offers = begin.offers;
    this.listener = listener;
    this.pc = new RTCPeerConnection({ iceServers: begin.ice_servers, bundlePolicy: "max-bundle" });
    this.playout = new Playout(this.pc);
    this.pc.onicecandidate = ({ candidate }) => candidate && this.found(candidate);
    this.pc.onconnectionstatechange = () => this.run(this.handover.state(this.pc.connectionState));
    this.timer = setInterval(() => void this.look(), EVERY_MS);
    if (!begin.offers) return;
    for (const kind of KINDS) {
      this.prepare(this.pc.addTransceiver(isSound(kind) ? "audio" : "video"));
    }
    void this.attempt(async () => {
      await this.describe("offer", await this.pc.createOffer());
    });
  }

  /** Handle a message. Only one side makes an offer, and only once, so two offers never collide. */
  told(word: Told): void {
    if (word.type === "flows") this.run(this.handover.told(word.sound, word.streams));
    else if (word.type === "end") this.end();
    else if (word.type === "candidates")
      void this.attempt(() => this.reach(word.candidates.map(({ candidate, mid }) => ({ candidate, sdpMid: mid }))));
    else if (word.type === "description" && (word.kind === "answer") === this.offers)
      void this.attempt(() => this.take(word.kind, word.sdp));
  }

  /** Return to the server's connection. */
  end(): void {
    this.last = this.marks();
    this.run(this.handover.end(performance.now()));
  }

  private marks(): [Marks, Marks] {
    return [marksOf(this.ours.filter((_, i) => isSound(KINDS[i] as Kind))), this.listener.served()];
  }

  /** Return whether the server sends sound again, and as many sounds as arrive directly. */
  private isServed(): boolean {
    const isNew = (mark: number | undefined, before: number | undefined) => mark !== undefined && mark !== before;
    const [here, there] = this.marks().map((now, side) => now.filter((mark, i) => isNew(mark, this.last[side]?.[i])).length) as [
      number,
      number,
    ];
    // Just after the end, nothing has arrived on either way.
    return there > 0 && there >= here;
  }

  /** Close the connection at once: one of the two has left. */
  gone(): void {
    this.run(this.handover.gone());
  }

  /** Return the other person's video if it arrives directly. */
  picture(ssrc: number): MediaStream | null {
    const kind = this.looks.includes(ssrc)
      ? (["camera", "screen"] as const).find((one) => this.listener.theirs()[one] === ssrc)
      : undefined;
    const section = kind && this.ours[KINDS.indexOf(kind)];
    return section ? new MediaStream([section.receiver.track]) : null;
  }

  /** Return the quality and the video by SSRC, or null while nothing is carried. */
  async count(now: number): Promise<{ counted: Counted; figures: Record<number, VideoSample> } | null> {
    if (!this.handover.carries) return null;
    const stats = await this.pc.getStats();
    const { counted, pictures } = this.counting.read(stats, this.ours, now);
    this.playout.adjust(stats, counted.roundTripMs, now);
    const [mine, theirs] = [this.listener.mine(), this.listener.theirs()];
    const named = (one: VideoSample): number | undefined => {
      const kind = (["camera", "screen"] as const).find((each) => this.ours[KINDS.indexOf(each)]?.mid === one.mid);
      return kind && (one.sent ? mine[kind]?.ssrc : this.looks.find((ssrc) => ssrc === theirs[kind]));
    };
    return {
      counted,
      figures: Object.fromEntries(pictures.flatMap((one) => (named(one) === undefined ? [] : [[named(one), one]]))),
    };
  }

  private say(word: Word): void {
    if (this.pc.connectionState !== "closed") this.listener.say(word);
  }

  /** Addresses inside a description are ignored, because they arrive in messages of their own. */
  private async take(type: "offer" | "answer", sdp: string): Promise<void> {
    if (this.pc.signalingState !== (this.offers ? "have-local-offer" : "stable") || this.pc.remoteDescription) return;
    // Some browsers can't leave their first codec without another offer, so it must be the one that always works.
    sdp = preferPayloadType(sdp, String(KINDS.indexOf("screen")), Number(/^a=rtpmap:(\d+) VP8\//m.exec(sdp)?.[1]));
    await this.pc.setRemoteDescription({ type, sdp: withAudioNack(sdp).replace(/^a=candidate:.*\r?\n/gm, "") });
    if (!this.offers) {
      this.pc.getTransceivers().forEach((one) => this.prepare(one));
      await this.describe("answer", await this.pc.createAnswer());
    }
    await this.reach(this.early.splice(0));
  }

  private prepare(transceiver: RTCRtpTransceiver): void {
    transceiver.direction = "sendrecv";
    this.listener.encryption.protect(transceiver);
    this.listener.encryption.assign(transceiver, this.userId);
  }

  private async describe(kind: "offer" | "answer", made: RTCSessionDescriptionInit): Promise<void> {
    // A microphone is mono, and the sound of a screen is stereo.
    const sdp = askForStereo(made.sdp ?? "", (_, number) => number === KINDS.indexOf("sound"));
    await this.pc.setLocalDescription({ type: kind, sdp });
    if (sdp.length > LONGEST_SDP) throw new Error("description too long");
    this.begun();
    this.say({ type: "description", id: this.id, kind, sdp });
  }

  /** Use the sections that both sides have agreed on. */
  private begun(): void {
    const all = this.pc.getTransceivers();
    if (all.map((one) => one.receiver.track.kind).join() !== KINDS.map((kind) => (isSound(kind) ? "audio" : "video")).join())
      throw new Error("unexpected sections");
    this.ours = all;
    KINDS.forEach((kind, i) => isSound(kind) && this.listener.heard(DIRECT + kind, (all[i] as RTCRtpTransceiver).receiver.track));
    void this.look();
  }

  private async reach(candidates: RTCIceCandidateInit[]): Promise<void> {
    if (!this.pc.remoteDescription) {
      this.early.push(...candidates);
      return;
    }
    for (const one of candidates) {
      this.tried += 1;
      // An address that this browser cannot use must not stop the others.
      if (this.tried <= MOST_TRIED) await this.pc.addIceCandidate(one).catch(() => {});
    }
  }

  private found({ candidate, sdpMid, protocol, type }: RTCIceCandidate): void {
    if (!candidate || candidate.length > LONGEST_CANDIDATE || protocol !== "udp" || type === "relay") return;
    this.lot.push({ candidate, mid: sdpMid ?? "0" });
    if (this.lot.length >= MOST_IN_LOT) return this.tell();
    this.lotTimer ??= setTimeout(() => this.tell(), LOT_MS);
  }

  private tell(): void {
    clearTimeout(this.lotTimer);
    this.lotTimer = undefined;
    if (this.lot.length) this.say({ type: "candidates", id: this.id, candidates: this.lot.splice(0) });
  }

  /** Update what is sent, and count what has arrived. */
  private async look(): Promise<void> {
    this.run(this.handover.tick(performance.now()));
    if (this.looking || !this.ours.length) return;
    this.looking = true;
    await this.attempt(async () => {
      await this.send();
      const stats = await this.pc.getStats();
      if (this.pc.connectionState === "closed") return;
      let sound = 0;
      const whole = new Map<string, number>();
      stats.forEach((one) => {
        if (one.type !== "inbound-rtp") return;
        if (one.kind === "audio") sound += one.packetsReceived;
        else if (one.mid) whole.set(one.mid, one.framesDecoded ?? 0);
      });
      const theirs = this.listener.theirs();
      const pictures = new Map<number, number>();
      for (const kind of ["camera", "screen"] as const) {
        const ssrc = theirs[kind];
        if (ssrc !== undefined) pictures.set(ssrc, whole.get(this.ours[KINDS.indexOf(kind)]?.mid ?? "") ?? 0);
      }
      this.listen();
      this.run(this.handover.counted(sound, pictures));
      if (this.isServed()) this.run(this.handover.served());
    });
    this.looking = false;
  }

  private async send(): Promise<void> {
    const [tracks, mine] = [this.listener.tracks(), this.listener.mine()];
    for (const [i, kind] of KINDS.entries()) {
      const sender = (this.ours[i] as RTCRtpTransceiver).sender;
      if (sender.track !== tracks[kind]) await sender.replaceTrack(tracks[kind]);
      if (kind === "screen" && sender.track)
        await encodeScreen(sender, this.listener.screenEncoding(), mine.screen?.wanted ?? false);
      if (kind === "microphone" || kind === "screen") continue;
      const now = sender.getParameters();
      const wanted = kind === "sound" || (mine[kind]?.wanted ?? false);
      const bitrate = { camera: CAMERA_BITS, sound: SCREEN_AUDIO_BITRATE }[kind];
      if (!now.encodings.some((each) => (each.active ?? true) !== wanted || each.maxBitrate !== bitrate)) continue;
      now.encodings.forEach((each) => {
        each.active = wanted;
        each.maxBitrate = bitrate;
      });
      await sender.setParameters(now);
    }
  }

  /** The server does not hear direct sound, so its level shows who speaks. */
  private listen(): void {
    const now = performance.now();
    const [source] = this.ours[0]?.receiver.getSynchronizationSources() ?? [];
    if ((source?.audioLevel ?? 0) >= LOUD) this.loudAt = now;
    const speaks = now - this.loudAt < HANG_MS;
    if (this.hears && speaks !== this.speaks) this.listener.speaking(speaks);
    this.speaks = speaks;
  }

  /** A failure here leaves the server's connection untouched. */
  private async attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch {
      this.run(this.handover.state("failed"));
    }
  }

  private run(outputs: Output[]): void {
    for (const output of outputs) {
      switch (output.do) {
        case "flows":
          this.say({ type: "flows", id: this.id, sound: output.sound, streams: output.streams });
          break;
        case "hear":
          this.hears = output.direct;
          this.listener.hear(output.direct);
          this.listener.speaking(output.direct && this.speaks);
          break;
        case "look": {
          const before = this.looks;
          this.looks = output.streams;
          this.listener.changed(
            [...before, ...output.streams].filter((ssrc) => before.includes(ssrc) !== output.streams.includes(ssrc)),
          );
          break;
        }
        case "hold":
          this.listener.hold(output.sound, output.streams);
          break;
        case "failed":
          this.listener.failed();
          break;
        case "close":
          clearInterval(this.timer);
          clearTimeout(this.lotTimer);
          this.pc.onconnectionstatechange = this.pc.onicecandidate = null;
          for (const transceiver of this.pc.getTransceivers()) this.listener.encryption.release(transceiver);
          this.pc.close();
          this.listener.over();
      }
    }
  }
}

function isSound(kind: Kind): kind is Exclude<Kind, Pictured> {
  return kind === "microphone" || kind === "sound";
}
