// The WebRTC connection to the media server: what is sent, what is received, and its statistics.
import type { Encoders, EncoderSettings } from "../core/voice/quality.ts";
import { Counting } from "./counting.ts";
import type { Encryption } from "./dave/encryption.ts";
import { Playout } from "./playout.ts";
import type { Counted } from "./quality.ts";
import { encodeScreen, type ScreenEncoding, screenLayers } from "./screen/encoding.ts";
import { askForStereo, keepPaused, preferPayloadType, receivesOnly, setDirection } from "./sdp.ts";
import type { VideoSample } from "./videoSampler.ts";

export interface PeerListener {
  /** Send this offer. The answer goes to `answer`. */
  offer(sdp: string): void;
  state(state: RTCPeerConnectionState): void;
  /** The browser couldn't create or apply an offer. */
  failed(): void;
  /** A section that carries somebody's sound exists. */
  heard(mid: string, track: MediaStreamTrack): void;
}

const AUDIO_SLOTS = 8;
const VIDEO_SLOTS = 4;
const BATCH = 8;
const MOST = { audio: 24, video: 25 };
/** Simulcast layers of the camera: a quarter, a half and the full size. The server chooses one for each viewer. */
const LAYERS: RTCRtpEncodingParameters[] = [
  { rid: "q", scaleResolutionDownBy: 4, maxBitrate: 150_000 },
  { rid: "h", scaleResolutionDownBy: 2, maxBitrate: 500_000 },
  { rid: "f", scaleResolutionDownBy: 1, maxBitrate: 1_700_000 },
];

type Kind = "audio" | "video";

export class Peer {
  /** Names this connection to the server. `crypto.randomUUID` is missing on pages without https. */
  readonly id = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
  private readonly pc: RTCPeerConnection;
  private readonly listener: PeerListener;
  private readonly encryption: Encryption;
  private readonly slots: Record<Kind, RTCRtpTransceiver[]> = { audio: [], video: [] };
  private readonly told = new Set<string>();
  private readonly microphone: RTCRtpTransceiver;
  private readonly camera: RTCRtpTransceiver;
  /** Only the server sees this section as inactive. Firefox would drop all but the smallest layer for good. */
  private cameraOff = false;
  private screen: RTCRtpTransceiver | null = null;
  private screenSound: RTCRtpTransceiver | null = null;
  private screenEncoding: ScreenEncoding | null = null;
  /** Set while the screen uses H.264 in a browser that changes codecs only by negotiation. */
  private screenPayloadType: number | undefined;
  private pending: string | null = null;
  private dirty = false;
  private needsRestart = false;
  private switching: Promise<void> = Promise.resolve();
  private readonly counting = new Counting();
  private readonly playout: Playout;
  /** Section → the wanted quality of its video in percent. Others are sent completely. */
  private readonly wanted = new Map<string, number>();
  /** Sections that send nothing, whatever is wanted. */
  private readonly held = new Set<string>();
  /** Sound section → the track that it sends unless it is held. */
  private readonly sounds = new Map<RTCRtpTransceiver, MediaStreamTrack | null>();
  private obeying: Promise<void> = Promise.resolve();

  constructor(iceServers: RTCIceServer[], encryption: Encryption, listener: PeerListener) {
    this.encryption = encryption;
    this.listener = listener;
    this.pc = new RTCPeerConnection({ iceServers, bundlePolicy: "max-bundle" });
    this.playout = new Playout(this.pc);
    this.pc.onconnectionstatechange = () => listener.state(this.pc.connectionState);
    this.microphone = this.addTransceiver("audio", { direction: "sendonly" });
    // Chromium allows layers only in sections of the first offer.
    this.camera = this.addTransceiver("video", { direction: "sendonly", sendEncodings: LAYERS });
    this.add("audio", AUDIO_SLOTS);
    this.add("video", VIDEO_SLOTS);
  }

  /** Make the first offer, for everything that is sent and received. */
  async start(microphone: MediaStreamTrack | null, camera: MediaStream | null, screen: MediaStream | null): Promise<void> {
    await this.switchMedia(async () => {
      await this.speakWith(microphone);
      if (camera) await this.sendCamera(camera);
      if (screen) await this.sendScreen(screen);
    });
  }

  /** Make an offer of the current state, after the previous one was answered. */
  async negotiate(restart = false): Promise<void> {
    this.needsRestart ||= restart;
    if (this.pending !== null || this.pc.signalingState === "closed") {
      this.dirty = true;
      return;
    }
    this.pending = "";
    const iceRestart = this.needsRestart;
    this.dirty = this.needsRestart = false;
    try {
      const { sdp = "" } = await this.pc.createOffer({ iceRestart });
      await this.pc.setLocalDescription({ type: "offer", sdp: askForStereo(sdp, receivesOnly) });
    } catch {
      this.pending = null;
      return this.listener.failed();
    }
    this.pending = this.pc.localDescription?.sdp ?? "";
    if (this.cameraOff) this.pending = setDirection(this.pending, this.camera.mid, "inactive");
    this.listener.offer(this.pending);
  }

  /** Repeat an offer without an answer, because the socket was lost. */
  again(): void {
    if (this.pending) this.listener.offer(this.pending);
  }

  async answer(sdp: string): Promise<void> {
    if (!this.pending || this.pc.signalingState !== "have-local-offer") return;
    this.pending = "";
    if (this.screen) sdp = keepPaused(sdp, this.screen.mid, this.screen.sender.getParameters().encodings);
    if (this.screen && this.screenPayloadType) sdp = preferPayloadType(sdp, this.screen.mid, this.screenPayloadType);
    try {
      await this.pc.setRemoteDescription({ type: "answer", sdp: setDirection(sdp, this.camera.mid, "recvonly") });
    } finally {
      this.pending = null;
    }
    for (const slot of this.slots.audio) {
      if (!slot.mid || this.told.has(slot.mid)) continue;
      this.told.add(slot.mid);
      this.listener.heard(slot.mid, slot.receiver.track);
    }
    if (this.dirty) await this.negotiate();
  }

  speakWith(track: MediaStreamTrack | null): Promise<void> {
    this.sounds.set(this.microphone, track);
    return this.obey(this.microphone);
  }

  /** Send a camera, or nothing. */
  async showCamera(media: MediaStream | null): Promise<void> {
    await this.switchMedia(() => this.sendCamera(media));
  }

  /** Send a screen with its sound, or nothing. */
  async showScreen(media: MediaStream | null): Promise<void> {
    await this.switchMedia(() => this.sendScreen(media));
  }

  /** Change what is sent, and offer it. Changes queue up, because turning off would overtake turning on. */
  private switchMedia(apply: () => Promise<void>): Promise<void> {
    this.switching = this.switching
      .then(apply)
      .then(() => this.negotiate())
      .catch(() => this.listener.failed());
    return this.switching;
  }

  private async sendCamera(media: MediaStream | null): Promise<void> {
    await this.change(this.camera, media?.getVideoTracks()[0] ?? null);
  }

  private async sendScreen(media: MediaStream | null): Promise<void> {
    const picture = media?.getVideoTracks()[0] ?? null;
    const sound = media?.getAudioTracks()[0] ?? null;
    if (!this.screen && picture) {
      this.screen = this.addTransceiver(picture, { direction: "sendonly", sendEncodings: screenLayers() });
    } else await this.change(this.screen, picture);
    if (!this.screenSound && sound) {
      this.screenSound = this.addTransceiver(sound, { direction: "sendonly" });
      this.sounds.set(this.screenSound, sound);
    } else await this.change(this.screenSound, sound);
  }

  /** Return what the video sections of the last offer send. */
  shown(): { type: "video" | "screen"; mid: string; active: boolean }[] {
    const found: { type: "video" | "screen"; mid: string; active: boolean }[] = [];
    for (const [type, one] of [
      ["video", this.camera],
      ["screen", this.screen],
    ] as const) {
      if (one?.mid)
        found.push({ type, mid: one.mid, active: one === this.camera ? !this.cameraOff : one.direction === "sendonly" });
    }
    return found;
  }

  /** Send only the layers that somebody wants: with three layers, 33 is the smallest, and 0 is none. */
  async limit(mid: string, percent: number): Promise<void> {
    this.wanted.set(mid, percent);
    const one = [this.camera, this.screen].find((each) => each?.mid === mid);
    if (one) await this.obey(one);
  }

  /** Apply bitrates. This needs no new offer. */
  configure(encoders: Encoders): void {
    for (const source of ["microphone", "camera", "screenSound"] as const) {
      const apply = () => configureSender(this[source]?.sender, encoders[source]);
      // If the browser refuses a setting, the call continues with the previous one.
      this.obeying = this.obeying.then(apply, apply).catch(() => {});
    }
  }

  configureScreen(encoding: ScreenEncoding): void {
    this.screenEncoding = encoding;
    // The next statistics bring another attempt.
    if (this.screen?.sender.track) this.obey(this.screen).catch(() => {});
  }

  /** Offer more sections if more people can be heard or seen. */
  async fit(audio: number, video: number): Promise<void> {
    let more = false;
    for (const [kind, count] of [
      ["audio", audio],
      ["video", video],
    ] as const) {
      const wanted = Math.min(count, MOST[kind]);
      if (this.slots[kind].length >= wanted) continue;
      this.add(kind, Math.min(BATCH, MOST[kind] - this.slots[kind].length));
      more = true;
    }
    if (more) await this.negotiate();
  }

  /** Note whose media a section carries. */
  assign(mid: string, userId: string): void {
    const slot = [...this.slots.audio, ...this.slots.video].find((one) => one.mid === mid);
    if (slot) this.encryption.assign(slot, userId);
    this.playout.assign(mid, userId);
  }

  /** Return the video of a section. */
  picture(mid: string): MediaStream | null {
    const slot = this.slots.video.find((one) => one.mid === mid);
    return slot ? new MediaStream([slot.receiver.track]) : null;
  }

  /** Whether ICE has found a path. The DTLS handshake may still be running. */
  get hasPath(): boolean {
    return ["connected", "completed"].includes(this.pc.iceConnectionState);
  }

  /** Return the IDs of the paths that ICE has verified. A restart verifies new ones. */
  async paths(): Promise<string[]> {
    const ids: string[] = [];
    const stats = await this.pc.getStats().catch(() => null);
    stats?.forEach((one) => one.type === "candidate-pair" && one.state === "succeeded" && ids.push(one.id));
    return ids;
  }

  /** Return the sections that carry sound of others. */
  get sounding(): RTCRtpTransceiver[] {
    return this.slots.audio;
  }

  /** Return a text that changes whenever sound arrives. This costs much less than statistics. */
  pulse(): string {
    return this.slots.audio.map((slot) => slot.receiver.getSynchronizationSources().map((one) => one.rtpTimestamp)).join();
  }

  /** Return the statistics since the last call, and all video. */
  async count(now: number): Promise<{ counted: Counted; pictures: VideoSample[] }> {
    const stats = await this.pc.getStats();
    const found = this.counting.read(stats, this.screen ? [this.screen] : [], now);
    this.playout.adjust(stats, found.counted.roundTripMs, now);
    return found;
  }

  /** Send nothing in these sections, and no sound, because the direct connection carries it. */
  async hold(sound: boolean, mids: string[]): Promise<void> {
    const all = [this.microphone, this.screenSound, this.camera, this.screen].filter((one) => one !== null);
    this.held.clear();
    for (const one of all) {
      if (one.mid && (one.receiver.track.kind === "audio" ? sound : mids.includes(one.mid))) this.held.add(one.mid);
    }
    await Promise.all(all.map((one) => this.obey(one)));
  }

  close(): void {
    this.pc.onconnectionstatechange = null;
    this.pc.close();
    for (const slot of [...this.slots.audio, ...this.slots.video]) this.encryption.release(slot);
  }

  private addTransceiver(source: Kind | MediaStreamTrack, init: RTCRtpTransceiverInit): RTCRtpTransceiver {
    const transceiver = this.pc.addTransceiver(source, init);
    this.encryption.protect(transceiver);
    return transceiver;
  }

  private async change(one: RTCRtpTransceiver | null, track: MediaStreamTrack | null): Promise<void> {
    if (!one) return;
    // The wanted quality belonged to the earlier video.
    this.wanted.delete(one.mid ?? "");
    if (one.receiver.track.kind === "video") this.held.delete(one.mid ?? "");
    if (one.receiver.track.kind === "audio") {
      this.sounds.set(one, track);
      await this.obey(one);
    } else {
      if (track) await this.obey(one);
      await one.sender.replaceTrack(track);
    }
    if (one === this.camera) this.cameraOff = !track;
    else one.direction = track ? "sendonly" : "inactive";
  }

  /** Apply changes one after the other: browsers reject parameters that are out of date. */
  private obey(one: RTCRtpTransceiver): Promise<void> {
    this.obeying = this.obeying
      .catch(() => {})
      .then(async () => {
        if (one.receiver.track.kind === "audio") {
          // Firefox sends sound even if its encoding is not active.
          const track = this.held.has(one.mid ?? "") ? null : (this.sounds.get(one) ?? null);
          if (one.sender.track !== track) await one.sender.replaceTrack(track);
          return;
        }
        const wanted = this.held.has(one.mid ?? "") ? 0 : (this.wanted.get(one.mid ?? "") ?? 100);
        if (one === this.screen) return this.encodeScreen(one.sender, wanted > 0);
        const now = one.sender.getParameters();
        const layers = layersFor(wanted, now.encodings.length);
        if (now.encodings.every((each, i) => (each.active ?? true) === i < layers)) return;
        now.encodings.forEach((each, i) => (each.active = i < layers));
        await one.sender.setParameters(now);
      });
    return this.obeying;
  }

  private async encodeScreen(sender: RTCRtpSender, active: boolean): Promise<void> {
    if (!this.screenEncoding) return;
    const payloadType = await encodeScreen(sender, this.screenEncoding, active);
    if (payloadType === this.screenPayloadType) return;
    this.screenPayloadType = payloadType;
    void this.negotiate();
  }

  private add(kind: Kind, count: number): void {
    for (let i = 0; i < count; i += 1) this.slots[kind].push(this.addTransceiver(kind, { direction: "recvonly" }));
  }
}

async function configureSender(
  sender: RTCRtpSender | undefined,
  { maxBitrate, degradationPreference }: EncoderSettings,
): Promise<void> {
  if (!sender) return;
  const parameters = sender.getParameters();
  const largest = parameters.encodings.at(-1);
  if (!largest || largest.maxBitrate === maxBitrate) return;
  largest.maxBitrate = maxBitrate;
  await sender.setParameters({ ...parameters, degradationPreference });
}

/** Return how many layers give this share of the best quality. */
export function layersFor(percent: number, layers: number): number {
  return Math.min(layers, Math.ceil((percent * layers) / 100));
}
