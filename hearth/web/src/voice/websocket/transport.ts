// Media over WebSocket, for calls that WebRTC can't connect. It stands in for `Peer`.
import type { Encoders } from "../../core/voice/quality.ts";
import { Driver } from "../../gateway/driver.ts";
import type { Encryption } from "../dave/encryption.ts";
import type { FrameEvent } from "../dave/protocol.ts";
import type { Identity, Payload, PublishedTrack } from "../machine.ts";
import { keepPlaying } from "../playback/resume.ts";
import type { Counted } from "../quality.ts";
import type { ScreenEncoding } from "../screen/encoding.ts";
import { microphoneContext } from "../microphoneContext.ts";
import type { VideoSample } from "../videoSampler.ts";
import { AudioReceiver, AudioSender, OPUS } from "./audio.ts";
// oxlint-disable-next-line import/default -- Vite generates this export.
import workletUrl from "./audio.worklet.ts?worker&url";
import { type Frame, type FrameSink, TYPE } from "./frames.ts";
import { Lane } from "./lane.ts";
import { CAMERA, canDecodeH264, GAME, SCREEN, VideoReceiver, VideoSender } from "./video.ts";
import { type Output, VideoSocket } from "./videoSocket.ts";

/** The call's main socket and its playback. */
export interface SocketHost {
  url: string;
  identity: Identity;
  /** Its results go to `transformed`. */
  encryption: Encryption;
  send(data: ArrayBuffer): void;
  /** Tell the server what we publish. Its answer goes to `setOpen`. */
  select(tracks: PublishedTrack[]): void;
  heard(mid: string, source: AudioNode): void;
}

const TRACK_ID = { audio: 0, video: 1, screen: 2, screen_audio: 3 } as const;
/** Video pauses above these backlogs. Both sockets share the uplink, so it yields to audio too. */
const MAX_BACKLOG_MS = { audio: 150, video: 250 };
/** Audio that stays unacknowledged for this long reveals a dead socket before a heartbeat would. */
const DEAD_MS = 5_000;
const TICK_MS = 50;
/** Without any jitter, sound takes this much longer than a picture to get through this transport. */
const AUDIO_PIPELINE_MS = 100;

export class SocketTransport {
  /** Assumed until the browser answers, so that audio needn't wait for the GPU. */
  decodesH264 = true;
  private readonly context: AudioContext;
  private readonly host: SocketHost;
  private readonly releaseContext: () => void;
  private readonly videoSocket: VideoSocket;
  private readonly videoDriver: Driver<Payload, Output>;
  private readonly audioLane = new Lane((data) => this.host.send(data));
  private readonly videoLane = new Lane((data) => this.videoDriver.sendBinary(data));
  private readonly senders: Record<"audio" | "screen_audio", AudioSender> & Record<"video" | "screen", VideoSender>;
  /** SSRC → the slot that carries its audio. */
  private readonly audioSlots = new Map<number, string>();
  private readonly audioReceivers = new Map<string, AudioReceiver>();
  private readonly videoReceivers = new Map<number, { mid: string; receiver: VideoReceiver }>();
  /** Keeps video going while an autoplay policy holds back the audio clock. */
  private readonly timer: ReturnType<typeof setInterval>;
  /** Whether the server has confirmed our current tracks. */
  private confirmed = false;
  private audioPackets = 0;
  private latestVoice: AudioReceiver | null = null;

  private constructor(context: AudioContext, host: SocketHost) {
    this.context = context;
    this.host = host;
    this.releaseContext = keepPlaying(context);
    const encrypting = (lane: Lane): FrameSink => ({
      send: (frame) => host.encryption.encrypt(frame),
      backlogMs: (now) => lane.backlogMs(now),
    });
    this.senders = {
      audio: new AudioSender(context, TRACK_ID.audio, encrypting(this.audioLane), () => this.tick()),
      screen_audio: new AudioSender(context, TRACK_ID.screen_audio, encrypting(this.audioLane)),
      video: new VideoSender(TRACK_ID.video, CAMERA, encrypting(this.videoLane)),
      screen: new VideoSender(TRACK_ID.screen, SCREEN, encrypting(this.videoLane)),
    };
    this.videoSocket = new VideoSocket(host.url, host.identity, Math.random);
    this.videoDriver = new Driver<Payload, Output>(this.videoSocket, ({ attached }) => {
      this.videoLane.setOpen(attached);
      for (const sender of this.videoSenders) sender.needsKeyframe = true;
    });
    this.videoDriver.onBinary = (data) => this.receiveVideo(data);
    this.timer = setInterval(() => this.tick(), TICK_MS);
    void canDecodeH264().then((supported) => (this.decodesH264 = supported));
  }

  /** Returns null if the browser can't encode Opus. */
  static async create(host: SocketHost): Promise<SocketTransport | null> {
    if (!(await AudioEncoder.isConfigSupported(OPUS)).supported) return null;
    const context = microphoneContext();
    try {
      await context.audioWorklet.addModule(workletUrl);
      return new SocketTransport(context, host);
    } catch (error) {
      void context.close();
      throw error;
    }
  }

  start(microphone: MediaStreamTrack | null, camera: MediaStream | null, screen: MediaStream | null): void {
    this.speakWith(microphone);
    this.senders.video.setTrack(camera?.getVideoTracks()[0] ?? null);
    this.showScreen(screen);
  }

  /** Publish the current tracks, after a change or a resume. */
  again(): void {
    this.confirmed = false;
    const types = (Object.keys(TRACK_ID) as PublishedTrack["type"][]).filter(
      (type) => type === "audio" || this.senders[type].track,
    );
    this.host.select(types.map((type) => ({ id: TRACK_ID[type], type })));
  }

  /** Note that the server has confirmed our tracks, or that the main socket is gone. */
  setOpen(isOpen: boolean): void {
    this.confirmed = isOpen;
    this.audioLane.setOpen(isOpen);
  }

  speakWith(track: MediaStreamTrack | null): void {
    this.senders.audio.setTrack(track);
  }

  showCamera(media: MediaStream | null): void {
    this.senders.video.setTrack(media?.getVideoTracks()[0] ?? null);
    this.again();
  }

  showScreen(media: MediaStream | null): void {
    this.senders.screen.setTrack(media?.getVideoTracks()[0] ?? null);
    this.senders.screen_audio.setTrack(media?.getAudioTracks()[0] ?? null);
    this.again();
  }

  configure(encoders: Encoders): void {
    this.senders.audio.setBitrate(encoders.microphone.maxBitrate);
    this.senders.screen_audio.setBitrate(encoders.screenSound.maxBitrate);
  }

  /** This transport always sends one layer of VP8. */
  configureScreen({ isGame, maxBitrate }: ScreenEncoding): void {
    const profile = isGame ? GAME : SCREEN;
    this.senders.screen.setProfile({ ...profile, bitrate: Math.min(profile.bitrate, maxBitrate) });
  }

  /** Pause a video that nobody wants. There is only one layer. */
  limit(mid: string, percent: number): void {
    for (const sender of this.videoSenders) if (String(sender.id) === mid) sender.wanted = percent > 0;
  }

  /** Note whose audio a slot carries. */
  assignAudio(mid: string, ssrc: number | undefined, userId: string): void {
    for (const [previous, slot] of this.audioSlots) {
      if (slot !== mid || (userId && previous === ssrc)) continue;
      this.audioSlots.delete(previous);
      this.host.encryption.release(previous);
    }
    if (ssrc === undefined || !userId) return;
    this.audioSlots.set(ssrc, mid);
    this.host.encryption.assign(ssrc, userId);
  }

  /** Return a stream's video, and decode it until `releasePicture`. */
  picture(mid: string, ssrc: number): MediaStream {
    const receiver = this.videoReceivers.get(ssrc)?.receiver ?? new VideoReceiver(() => this.videoLane.requestKeyframe(ssrc));
    this.videoReceivers.set(ssrc, { mid, receiver });
    return receiver.stream;
  }

  releasePicture(ssrc: number): void {
    this.videoReceivers.get(ssrc)?.receiver.close();
    this.videoReceivers.delete(ssrc);
    this.host.encryption.release(ssrc);
  }

  /** Handle a binary message from the main socket. */
  receive(data: ArrayBuffer): void {
    const frame = this.audioLane.receive(data, performance.now());
    if (frame?.type === TYPE.AUDIO && this.audioSlots.has(frame.source)) this.host.encryption.decrypt(frame);
  }

  /** Send or play a frame that has passed through encryption. */
  transformed(event: FrameEvent): void {
    if (event.type === "keyframe") return this.videoLane.requestKeyframe(event.source);
    const isAudio = event.frame.type === TYPE.AUDIO;
    if (event.type === "encrypted") (isAudio ? this.audioLane : this.videoLane).send(event.frame, performance.now());
    else if (isAudio) this.play(event.frame);
    else {
      this.videoReceivers.get(event.frame.source)?.receiver.receive(event.frame, performance.now());
      this.showDueFrames(performance.now());
    }
  }

  /** Delay video as much as the latest voice. All voices arrive on one socket, so their buffers are alike. */
  private showDueFrames(now: number): void {
    const delayMs = this.latestVoice ? this.latestVoice.jitterMs + AUDIO_PIPELINE_MS : 0;
    for (const { receiver } of this.videoReceivers.values()) receiver.release(now - delayMs);
  }

  private play(frame: Frame): void {
    const mid = this.audioSlots.get(frame.source);
    if (!mid) return;
    let receiver = this.audioReceivers.get(mid);
    if (!receiver) {
      receiver = new AudioReceiver(this.context);
      this.audioReceivers.set(mid, receiver);
      this.host.heard(mid, receiver.playout);
    }
    this.audioPackets += 1;
    this.latestVoice = receiver;
    receiver.receive(frame);
  }

  isDead(now: number): boolean {
    const backlogMs = this.audioLane.backlogMs(now);
    return backlogMs > DEAD_MS && backlogMs < Infinity;
  }

  /** Replace the video socket, which shares the path of a dead main socket. */
  reconnectVideo(now: number): void {
    if (this.videoSocket.started) this.videoDriver.run(this.videoSocket.giveUp(now));
  }

  /** Return a text that changes whenever audio arrives. */
  pulse(): string {
    return String(this.audioPackets);
  }

  /** Return the statistics since the last call, with the screen and all received video. */
  count(now: number): { counted: Counted; pictures: VideoSample[] } {
    const stats = [...this.audioReceivers.values()].map((receiver) => receiver.takeStats());
    const lost = stats.reduce((sum, slot) => sum + slot.lost, 0);
    const expected = stats.reduce((sum, slot) => sum + slot.received, lost);
    return {
      counted: {
        route: "websocket",
        roundTripMs: this.audioLane.roundTripMs,
        lossPercent: expected > 20 ? Math.round((lost / expected) * 1000) / 10 : 0,
        // The buffers report the peak-to-peak spread, and WebRTC the deviation.
        jitterMs: Math.round(Math.max(0, ...stats.map(({ jitterMs }) => jitterMs)) / 2),
      },
      pictures: [...this.videoReceivers.values()]
        .map(({ mid, receiver }) => receiver.sample(mid, now))
        .concat(this.senders.screen.sample(now)),
    };
  }

  close(): void {
    clearInterval(this.timer);
    this.videoDriver.close();
    for (const part of [...Object.values(this.senders), ...this.audioReceivers.values()]) part.close();
    for (const ssrc of this.videoReceivers.keys()) this.releasePicture(ssrc);
    this.releaseContext();
    void this.context.close();
  }

  private get videoSenders(): VideoSender[] {
    return [this.senders.video, this.senders.screen];
  }

  private receiveVideo(data: ArrayBuffer): void {
    const frame = this.videoLane.receive(data, performance.now());
    if (frame?.type === TYPE.VIDEO && this.videoReceivers.has(frame.source)) {
      this.videoReceivers.get(frame.source)?.receiver.count(frame);
      this.host.encryption.decrypt(frame);
    }
    if (frame?.type !== TYPE.KEYFRAME_REQUEST) return;
    for (const sender of this.videoSenders) if (sender.id === frame.source) sender.needsKeyframe = true;
  }

  private tick(): void {
    const now = performance.now();
    this.audioLane.tick(now);
    this.videoLane.tick(now);
    this.showDueFrames(now);
    if (!this.confirmed || !(this.videoReceivers.size || this.videoSenders.some(({ track }) => track))) return;
    if (!this.videoSocket.started) this.videoDriver.run(this.videoSocket.start(now));
    const backlogMs = this.videoLane.backlogMs(now);
    if (backlogMs === Infinity) return;
    const congested = backlogMs > MAX_BACKLOG_MS.video || this.audioLane.backlogMs(now) > MAX_BACKLOG_MS.audio;
    for (const sender of this.videoSenders) sender.tick(now, congested);
    for (const { receiver } of this.videoReceivers.values()) receiver.tick(now);
  }
}
