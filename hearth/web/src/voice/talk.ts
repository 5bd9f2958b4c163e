// One stay in one voice channel: signalling, media, microphone and playback together.
import type { Encoders } from "../core/voice/quality.ts";
import type { VideoDetails } from "../core/voice/videoDetails.ts";
import { Driver, type Wire } from "../gateway/driver.ts";
import type { Monitor } from "../gateway/monitor.ts";
import type { Connection } from "../gateway/socket.ts";
import { callEncryption } from "../i18n/callEncryption.ts";
import { voice as text } from "../i18n/voice.ts";
import { Encryption } from "./dave/encryption.ts";
import { DAVE_OP, DAVE_VERSION, type EncryptionStatus, type Policy } from "./dave/protocol.ts";
import type { Treatment } from "./devices.ts";
import { marksOf } from "./direct.ts";
import { DIRECT, Hearing } from "./hearing.ts";
import { NO_ANSWER, NO_ROUTE } from "./failures.ts";
import { Fallback, type FallbackReason } from "./fallback.ts";
import { supportsFallback } from "./features.ts";
import { ENCRYPTION_REQUIRED, type Failure, type Identity, Machine, OP, type Output, type Payload, SPEAKING, type Stream } from "./machine.ts";
import { Pairing } from "./pairing.ts";
import { Peer } from "./peer.ts";
import { Pictures } from "./pictures.ts";
import { enterCallMode } from "./playback/callMode.ts";
import { resumeAudio } from "./playback/resume.ts";
import { Ducking, PriorityClaim } from "./priority.ts";
import { judge, type Quality } from "./quality.ts";
import { Recovery } from "./recovery.ts";
import { StreamMonitor } from "./screen/monitor.ts";
import { Speaking } from "./speaking.ts";
import { Watchdog, WATCHDOG_INTERVAL_MS } from "./watchdog.ts";
import { SocketTransport } from "./websocket/transport.ts";

export interface TalkListener {
  phase(phase: "connecting" | "connected" | "waiting"): void;
  failed(failure: Failure): void;
  /** The server removed or moved the person. */
  dismissed(): void;
  /** The token is used up. This stay is over, and another one may begin. */
  renew(): void;
  speaking(userId: string, on: boolean): void;
  streams(userId: string, streams: Stream[]): void;
  picture(ssrc: number, media: MediaStream | null): void;
  left(userId: string): void;
  quality(quality: Quality): void;
  /** The details of all video, by SSRC. */
  figures(figures: Record<number, VideoDetails>): void;
  /** The microphone failed, or works again for null. */
  microphone(failure: Failure | null): void;
  /** Whether the browser's noise suppression replaces the strong one, which does not work here. */
  plain(on: boolean): void;
  /** Whether the browser needs a user gesture before it plays audio. */
  audioBlocked(blocked: boolean): void;
  /** Return whether someone is speaking whom the user should hear. */
  expectsAudio(): boolean;
  /** Whether that audio fails to arrive. */
  stalled(isStalled: boolean): void;
  encryption(status: EncryptionStatus): void;
  /** Return whether WebRTC can reach the media server: by any route, or directly over UDP. */
  probe(needsUdp: boolean): Promise<boolean>;
}

/** The person's own video. The code that opened it also stops it. */
export interface Shows {
  camera: MediaStream | null;
  screen: MediaStream | null;
}

/** How the person wants to speak and hear. */
export interface Wishes {
  muted: boolean;
  deafened: boolean;
  /** Whether a key must be held to speak. Otherwise loud sound is sent. */
  push: boolean;
  held: boolean;
  /** Whether the priority key is held. */
  priority: boolean;
  /** When the press of a remote's talk key expires, as `performance.now()`. */
  remoteUntil: number;
  /** Null is automatic. */
  thresholdDb: number | null;
  inputVolume: number;
  outputVolume: number;
  microphone: string;
  speaker: string;
  treat: Treatment;
  volumes: Record<string, number>;
  /** The IDs of blocked users, whose priority is ignored. */
  blocked: string[];
  /** The volumes of watched screens by user. Other screens are silent. */
  streamVolumes: Record<string, number>;
  encoders: Encoders;
  /** Whether a shared screen is a game. Otherwise it is text. */
  sharesGame: boolean;
  /** Whether a direct connection is allowed, which shows each person the other's IP address. */
  direct: boolean;
  /** The channel's mode. On a stage it's always "off". */
  encryption: string;
  channelId: string | null;
}

/** How long the connection to the media server may take after the answer. */
const ROUTE_MS = 12_000;
/** How long the answer to the first offer may take. A slow server first loads its media libraries. */
const ANSWER_MS = 40_000;
const COUNT_MS = 2_000;
const WANT_MS = 250;
/** Interval at which a call checks whether sound arrives. */
const PULSE_MS = 100;
const QUIET_PULSES = 3;
/** How long unwanted video is still sent, until a viewer's smaller version has started. */
const LOWER_MS = 1_000;
/** A negotiation that fails again within this time would fail on every new connection. */
const MIN_REBUILD_INTERVAL_MS = 30_000;
let rebuiltAt = -Infinity;
/** A call that the server has interrupted returns on the WebSocket if it was there this recently. Waiting for WebRTC again would add silence. */
const KEEP_FALLBACK_MS = 30_000;
let lastFallback: { reason: FallbackReason; at: number } | null = null;

export class Talk {
  private readonly machine: Machine;
  private readonly me: string;
  private readonly listener: TalkListener;
  private readonly hearing: Hearing;
  private wishes: Wishes;
  private readonly driver: Driver<Payload, Output>;
  private peer: Peer | null = null;
  /** Replaces `peer` while WebRTC can't connect. */
  private socket: SocketTransport | null = null;
  /** A replaced peer stays open until the server has switched, because closing DTLS would end the call. */
  private retiredPeer: Peer | null = null;
  private readonly fallback = new Fallback({
    expired: () => void this.judgePath(),
    probe: async () => (await this.listener.probe(this.peer !== null)) && this.answered && this.reachesServer,
    reachable: () => (this.socket ? this.useWebRtc() : void this.restartIce()),
  });
  private readonly recovery = new Recovery({
    ping: () => {
      const isReady = this.machine.state === "ready";
      if (isReady) this.driver.run(this.machine.beat(performance.now()));
      return isReady;
    },
    reconnect: () => {
      this.driver.run(this.machine.reconnect(performance.now()));
      this.socket?.reconnectVideo(performance.now());
    },
    hurry: () => this.driver.run(this.machine.hurry(performance.now())),
    restartIce: () => void this.restartIce(),
    late: (roundTripMs) => this.gateway?.monitor.raceForCall(roundTripMs),
    moved: () => {
      this.fallback.moved();
      this.pairing.moved();
    },
  });
  private readonly encryption = new Encryption({
    send: (op, d) => this.driver.run(this.machine.exchangeKeys(op, d)),
    status: (status) => this.listener.encryption(status),
    frame: (event) => this.socket?.transformed(event),
    crashed: (repeatedly) =>
      repeatedly ? this.fail({ ...callEncryption.crashed, again: true }) : this.driver.run(this.machine.abandon()),
    unavailable: () =>
      this.wishes.encryption === "required" ? this.fail(ENCRYPTION_REQUIRED) : this.driver.run(this.machine.abandon()),
    resync: () => this.resync(),
  });
  private readonly mlsLibrary: "started" | "failed" | "skipped";
  /** The channel's mode according to the voice gateway. */
  private announcedMode = "off";
  private answerCount = 0;
  private readonly endpoint: { url: string; identity: Identity };
  private iceServers: RTCIceServer[] = [];
  private readonly speaking: Speaking;
  private readonly priority = new PriorityClaim(() => {
    if (this.answered && this.machine.state === "ready") this.driver.run(this.machine.speak(this.ssrc, this.priority.isActive));
  });
  private readonly ducking = new Ducking({
    accepts: (id) => this.wishes.volumes[id] !== 0 && !this.wishes.blocked.includes(id),
    changed: () => this.hearing.adjust(),
  });
  private route: ReturnType<typeof setTimeout> | undefined;
  private counting: ReturnType<typeof setInterval> | undefined;
  private watching: ReturnType<typeof setInterval> | undefined;
  private readonly gateway: Connection | null;
  /** Only calls in a cluster have one. */
  private nodeMonitor: Monitor | null = null;
  private quietPulses = 0;
  private roundTripMs: number | null = null;
  private wanting: ReturnType<typeof setTimeout> | undefined;
  private pixels: Record<string, number> = {};
  private readonly pictures = new Pictures();
  private readonly monitor = new StreamMonitor({
    ownScreen: () => this.pictures.of(this.me).screen,
    isScreen: (ssrc) => this.pictures.isScreen(ssrc),
    changed: () => this.adaptStreams(),
  });
  private sentFeedback = "";
  private readonly pairing: Pairing;
  /** Media that the other person gets directly, so that the server does not need it. */
  private held: { sound: boolean; streams: number[] } = { sound: false, streams: [] };
  private lowering: ReturnType<typeof setTimeout> | undefined;
  private readonly shows: Shows;
  private ssrc = 0;
  private answered = false;
  /** During an ICE restart, the paths from before it. The browser reports them as connected for seconds after they die. */
  private oldPaths: string[] | null = null;
  private routed = false;
  /** Whether media is connected now. */
  private flows = false;
  private over = false;
  private audioWasStopped = false;
  private watchdog = new Watchdog();
  private readonly watchdogTimer = setInterval(() => this.checkAudio(), WATCHDOG_INTERVAL_MS);
  private readonly leaveCallMode = enterCallMode();

  constructor(url: string, identity: Identity, wishes: Wishes, shows: Shows, listener: TalkListener, gateway: Connection | null) {
    this.gateway = gateway;
    this.machine = new Machine(url, identity, Math.random);
    this.driver = new Driver<Payload, Output>(this.machine, (output) => this.obtain(output));
    this.driver.onBinary = (data) => this.socket?.receive(data);
    this.driver.onPayload = ({ op, d }) => {
      this.encryption.signal(op, d);
      if (op === OP.ACK) this.recovery.answered();
      if (op !== DAVE_OP.POLICY) return;
      this.announcedMode = (d as Policy).mode;
      this.enforceEncryption();
    };
    this.endpoint = { url, identity };
    this.me = identity.user_id;
    this.listener = listener;
    this.wishes = wishes;
    this.shows = { camera: shows.camera, screen: shows.screen };
    this.hearing = new Hearing(
      (id, screen) =>
        (screen ? (this.wishes.streamVolumes[id] ?? 0) : (this.wishes.volumes[id] ?? 100)) * (this.wishes.outputVolume / 100),
      (id) => this.ducking.gainOf(id),
    );
    this.hearing.adjust(wishes.deafened);
    this.hearing.useSpeaker(wishes.speaker);
    this.pairing = this.pair();
    listener.phase("connecting");
    this.speaking = new Speaking(wishes, {
      track: async (track) => this.transport?.speakWith(track),
      // The server need not be asked whether the person speaks.
      sends: (on) => listener.speaking(this.me, on),
      microphone: (failure) => {
        listener.microphone(failure);
        // An open microphone lifts the autoplay policy, and reveals the speakers.
        resumeAudio();
        void this.hearing.route();
      },
      plain: (on) => listener.plain(on),
    });
    if (wishes.encryption === "off") this.mlsLibrary = "skipped";
    else
      this.mlsLibrary = this.encryption.start(this.me, identity.channel_id, wishes.encryption === "required")
        ? "started"
        : "failed";
    // Connecting can fail at once, and the caller must have this object by then.
    queueMicrotask(() => this.connect());
  }

  /** Apply what the person wants. */
  wish(wishes: Wishes): void {
    this.wishes = wishes;
    this.hearing.adjust(wishes.deafened);
    this.hearing.useSpeaker(wishes.speaker);
    this.speaking.wish(wishes);
    this.priority.hold(wishes.priority);
    if (this.answered) this.transport?.configure(wishes.encoders);
    this.configureScreen();
    this.allow();
    this.enforceEncryption();
  }

  /** Note the video on the page: SSRC → pixels. */
  want(pixels: Record<string, number>): void {
    this.pixels = pixels;
    clearTimeout(this.wanting);
    this.wanting = setTimeout(() => {
      void this.peer?.fit(0, Object.keys(pixels).length);
      this.sendWants(true);
    }, WANT_MS);
  }

  /** Make room for this many other speakers. */
  fit(others: number): void {
    void this.peer?.fit(others, 0);
  }

  /** Note whom the main gateway lists in a channel, and whether it's connected. */
  setListed(channelId: string, userIds: string[], isLive: boolean): void {
    if (channelId === this.endpoint.identity.channel_id) this.encryption.keyHolders.setListed(userIds, isLive);
  }

  /** Send a camera or a screen, or stop. */
  async show(what: keyof Shows, media: MediaStream | null): Promise<void> {
    this.shows[what] = media;
    this.configureScreen();
    await (what === "camera" ? this.transport?.showCamera(media) : this.transport?.showScreen(media));
  }

  stop(): void {
    if (this.over) return;
    this.driver.run(this.machine.stop());
    this.end();
  }

  private get transport(): Peer | SocketTransport | null {
    return this.socket ?? this.peer;
  }

  private get reachesServer(): boolean {
    return this.machine.state === "ready" && !this.recovery.isCutOff;
  }

  private get isHealthy(): boolean {
    return this.flows && this.oldPaths === null;
  }

  private connect(): void {
    this.machine.daveVersion = this.mlsLibrary === "started" ? DAVE_VERSION : 0;
    this.enforceEncryption();
    this.driver.run(this.machine.start(performance.now()));
  }

  private enforceEncryption(): void {
    // While the user switches channels, the wishes already describe the next one.
    if (this.wishes.channelId !== this.endpoint.identity.channel_id) return;
    const required = this.wishes.encryption === "required";
    this.encryption.require(required);
    if (this.wishes.encryption === "off" || this.over) return;
    if (this.mlsLibrary === "failed" && required) this.fail(ENCRYPTION_REQUIRED);
    // The server reconnects its participants when the mode changes, but misses those who were still connecting.
    if (this.mlsLibrary === "skipped" && (required || this.announcedMode !== "off")) this.driver.run(this.machine.abandon());
  }

  /** Catch up with both gateways. Heartbeats would take much longer to reveal a stalled socket. */
  private resync(): void {
    this.gateway?.monitor.checkForCall("sound stopped", this.roundTripMs ?? 0);
    if (this.machine.state === "ready") this.driver.run(this.machine.giveUp(performance.now()));
  }

  private end(): void {
    this.over = true;
    clearTimeout(this.route);
    clearTimeout(this.wanting);
    clearTimeout(this.lowering);
    clearInterval(this.counting);
    clearInterval(this.watching);
    clearInterval(this.watchdogTimer);
    this.leaveCallMode();
    this.pairing.close();
    this.speaking.close();
    this.priority.close();
    this.ducking.close();
    this.hearing.close();
    this.fallback.stop();
    this.recovery.stop();
    this.transport?.close();
    this.retiredPeer?.close();
    this.socket = null;
    this.encryption.close();
    this.driver.close();
  }

  private fail(failure: Failure): void {
    if (this.over) return;
    this.machine.stop();
    this.end();
    this.listener.failed(failure);
  }

  /** Try the microphone again, for example after it was allowed. */
  retryMicrophone(): void {
    this.speaking.retry();
  }

  private async chooseTransport(): Promise<void> {
    const last = lastFallback;
    lastFallback = null;
    if (last && performance.now() - last.at < KEEP_FALLBACK_MS) {
      this.fallback.reason = last.reason;
      if (await this.useWebSocket()) return;
    }
    this.useWebRtc();
  }

  /** End because the server has dropped this connection. */
  private dropped(): void {
    this.nodeMonitor?.checkForCall("room gone", this.roundTripMs ?? 0);
    if (this.socket) lastFallback = { reason: this.fallback.reason, at: performance.now() };
    this.end();
  }

  private useWebRtc(): void {
    if (this.socket) this.dropTransport();
    const peer: Peer = new Peer(this.iceServers, this.encryption, {
      offer: (sdp) => {
        if (peer === this.peer && this.machine.state === "ready")
          this.driver.run(this.machine.offer(sdp, peer.id, performance.now()));
      },
      state: (state) => peer === this.peer && this.media(state),
      failed: () => this.negotiationFailed(peer),
      heard: (mid, track) => peer === this.peer && this.hearing.add(mid, track),
    });
    this.peer = peer;
    void peer.start(this.speaking.track, this.shows.camera, this.shows.screen);
    this.awaitRoute(ANSWER_MS, NO_ANSWER);
  }

  /** Replace the peer. Returns false if the transport couldn't be loaded. */
  private async useWebSocket(): Promise<boolean> {
    const { peer } = this;
    const hadPath = peer?.hasPath;
    const socket = await SocketTransport.create({
      ...this.endpoint,
      encryption: this.encryption,
      send: (data) => this.driver.sendBinary(data),
      select: (tracks) =>
        this.machine.state === "ready" && this.driver.run(this.machine.selectWebSocket(tracks, performance.now())),
      heard: (mid, source) => this.hearing.add(mid, source),
    }).catch(() => null);
    if (this.over || this.isHealthy || peer !== this.peer || (peer?.hasPath && !hadPath)) {
      socket?.close();
      return true;
    }
    if (!socket) return false;
    this.dropTransport();
    this.socket = socket;
    socket.start(this.speaking.track, this.shows.camera, this.shows.screen);
    this.awaitRoute(ANSWER_MS, NO_ANSWER);
    this.fallback.engaged();
    return true;
  }

  /** Look for a new path to the media server. Keys, slots and tracks stay. */
  private async restartIce(): Promise<void> {
    const { peer } = this;
    if (!peer || !this.answered) return;
    const paths = await peer.paths();
    if (this.over || peer !== this.peer) return;
    this.oldPaths = paths;
    this.fallback.endGrace();
    await peer.negotiate(true);
  }

  /** Switch to the WebSocket unless ICE has used its grace period to find a path. */
  private async judgePath(): Promise<void> {
    const { peer, oldPaths } = this;
    if (!peer) return;
    const hasPath = oldPaths ? (await peer.paths()).some((id) => !oldPaths.includes(id)) : peer.hasPath;
    if (this.over || peer !== this.peer || oldPaths !== this.oldPaths) return;
    if (hasPath || this.quietPulses < QUIET_PULSES) this.oldPaths = null;
    if (this.isHealthy) return;
    // Without a socket, the whole network is down, and a WebSocket wouldn't help.
    if (hasPath || !this.reachesServer) this.fallback.connecting();
    else await this.useWebSocket();
  }

  /** Forget the transport and its slots. The server assigns new ones to its successor. */
  private dropTransport(): void {
    if (this.flows) this.listener.phase("waiting");
    for (const [mid, ssrc] of this.pictures.carried) this.map(mid, ssrc, "");
    this.pictures.sends.clear();
    this.hearing.reset();
    this.socket?.close();
    this.retiredPeer?.close();
    this.retiredPeer = this.peer;
    this.peer = this.socket = null;
    this.flows = this.answered = this.routed = false;
    this.oldPaths = null;
    this.allow();
  }

  /** Connect the media once its frames can be processed. All earlier steps overlap with loading the MLS library. */
  private async acceptAnswer(peer: Peer, sdp: string): Promise<void> {
    const count = (this.answerCount += 1);
    await this.encryption.settled;
    if (this.over || count !== this.answerCount) return;
    await peer.answer(sdp).then(
      () => {
        if (this.over || this.socket) return;
        if (!this.flows) this.awaitRoute();
        // The server has just answered, so a WebSocket would work if ICE doesn't.
        if (!this.isHealthy && supportsFallback()) this.fallback.connecting();
        this.negotiated();
      },
      () => this.negotiationFailed(peer),
    );
  }

  /** Replace a connection that has worked. After a failed negotiation, its two ends disagree on what it carries. */
  private negotiationFailed(peer: Peer): void {
    if (this.over || peer !== this.peer) return;
    if (this.routed && performance.now() - rebuiltAt > MIN_REBUILD_INTERVAL_MS) {
      rebuiltAt = performance.now();
      this.driver.run(this.machine.abandon());
    } else void this.fallBackOrFail({ ...text.failure.answer, again: true, transient: true });
  }

  /** Handle the server's answer, on either transport. */
  private negotiated(): void {
    if (!this.answered) this.speaking.disturbed();
    this.answered = true;
    this.transport?.configure(this.wishes.encoders);
    this.configureScreen();
    this.announce();
  }

  /** Check the sockets while no sound arrives. In a cluster, the room may have moved, and the new token must get through. */
  private watch(): void {
    let last = "";
    this.watching = setInterval(() => {
      const pulse = this.transport?.pulse() ?? "";
      const still = pulse === last ? this.quietPulses + 1 : 0;
      this.quietPulses = still;
      last = pulse;
      // Without a round trip, a slow network would look like a machine that hangs.
      if (still > 1 && this.roundTripMs !== null) this.nodeMonitor?.checkForCall(still === 2 ? "sound stopped" : "silence", this.roundTripMs);
      if (still >= QUIET_PULSES && this.answered) this.recovery.quiet();
    }, PULSE_MS);
  }

  /** Replace a connection that looks healthy but stays silent. That renews its keys, slots and decoders. */
  private checkAudio(): void {
    if (!this.flows) this.watchdog = new Watchdog();
    const verdict = this.watchdog.check(this.transport?.pulse() ?? "", !this.pairing.direct && this.listener.expectsAudio());
    this.listener.stalled(verdict !== "ok");
    if (verdict === "stalled") this.recovery.stalled();
    if (verdict !== "broken" || this.machine.state !== "ready" || performance.now() - rebuiltAt < MIN_REBUILD_INTERVAL_MS) return;
    rebuiltAt = performance.now();
    this.driver.run(this.machine.abandon());
  }

  private awaitRoute(ms = ROUTE_MS, failure = NO_ROUTE): void {
    clearTimeout(this.route);
    // If the whole server is away, the route to its media is not to blame.
    this.route = setTimeout(
      () => (this.reachesServer ? void this.fallBackOrFail(failure) : this.awaitRoute(ms, failure)),
      ms,
    );
  }

  private async fallBackOrFail(failure: Failure): Promise<void> {
    const rescued = !this.over && this.peer !== null && !this.flows && supportsFallback() && (await this.useWebSocket());
    if (!rescued) this.fail(failure);
    else if (this.peer && !this.flows && !this.over) this.awaitRoute();
  }

  private media(state: RTCPeerConnectionState): void {
    if (this.over) return;
    this.flows = state === "connected";
    if (state === "connected") {
      clearTimeout(this.route);
      this.routed = this.peer !== null;
      this.oldPaths = null;
      if (this.peer) this.fallback.connected();
      this.listener.phase("connected");
      this.allow();
    } else if (state === "disconnected" || state === "failed") {
      this.listener.phase("waiting");
      this.awaitRoute();
      this.recovery.disconnected();
    }
  }

  private async count(): Promise<void> {
    // Audio that is only starting, or that the last attempt restarted, needs no gesture.
    const stopped = resumeAudio();
    this.listener.audioBlocked(stopped && this.audioWasStopped);
    this.audioWasStopped = stopped;
    if (this.socket?.isDead(performance.now())) {
      this.socket.reconnectVideo(performance.now());
      this.driver.run(this.machine.giveUp(performance.now()));
    }
    const found = await this.transport?.count(performance.now());
    if (!found || this.over) return;
    if (found.counted.route === "websocket") found.counted.fallbackReason = this.fallback.reason;
    if (found.counted.route && this.flows) this.fallback.routed(found.counted.route);
    this.roundTripMs = found.counted.roundTripMs ?? this.roundTripMs;
    const direct = await this.pairing.direct?.count(performance.now());
    if (this.over) return;
    this.listener.quality(judge(direct?.counted ?? found.counted, Boolean(direct)));
    this.monitor.update(this.pictures.figures(found.pictures), direct?.figures ?? {}, performance.now());
  }

  private configureScreen(): void {
    this.monitor.share(this.shows.screen, this.wishes.sharesGame);
    this.transport?.configureScreen(this.monitor.own.encoding(this.wishes.encoders.screen.maxBitrate, "server"));
  }

  private adaptStreams(): void {
    if (this.over) return;
    this.configureScreen();
    if (this.answered) this.sendWants(false);
    this.listener.figures(this.monitor.details());
  }

  /** Unless forced, send them only if the feedback has changed. */
  private sendWants(force: boolean): void {
    // With WebRTC, the server also checks the offer's codecs.
    const feedback = this.monitor.feedback(this.socket?.decodesH264 ?? true);
    if (this.machine.state !== "ready" || (!force && JSON.stringify(feedback) === this.sentFeedback)) return;
    this.sentFeedback = JSON.stringify(feedback);
    this.driver.run(this.machine.want(this.pixels, feedback));
  }

  /** Send more video at once, and less after a while. */
  private demanded(demands = this.pictures.demands): void {
    const before = this.pictures.demands;
    this.pictures.demands = demands;
    clearTimeout(this.lowering);
    this.lowering = setTimeout(() => this.limit(this.pictures.demands), LOWER_MS);
    this.limit(
      Object.fromEntries(
        Object.entries(demands).map(([ssrc, percent]) => [ssrc, Math.max(percent, before[Number(ssrc)] ?? 100)]),
      ),
    );
  }

  private limit(demands: Record<number, number>): void {
    for (const [ssrc, mid] of this.pictures.sends) {
      const percent = demands[ssrc];
      if (percent === undefined) continue;
      this.socket?.limit(mid, percent);
      // If the connection ends meanwhile, nothing is sent anyway.
      void this.peer?.limit(mid, percent).catch(() => {});
    }
  }

  private map(mid: string, ssrc: number, userId: string): void {
    const was = this.pictures.carried.get(mid);
    if (was !== undefined && (was !== ssrc || !userId)) {
      this.pictures.carried.delete(mid);
      this.listener.picture(was, null);
      this.socket?.releasePicture(was);
    }
    this.peer?.assign(mid, userId);
    if (!userId) return;
    if (this.socket) this.encryption.assign(ssrc, userId);
    this.pictures.carried.set(mid, ssrc);
    this.look(mid, ssrc);
  }

  private look(mid: string, ssrc: number): void {
    this.listener.picture(ssrc, this.pairing.direct?.picture(ssrc) ?? this.transport?.picture(mid, ssrc) ?? null);
  }

  /** Tell the server whether a direct connection is allowed. It needs a WebRTC connection to the server as a fallback. */
  private allow(): void {
    this.pairing.want(this.wishes.direct && this.routed, this.machine.state === "ready");
  }

  /** Send the server only what does not arrive directly. */
  private hold(): void {
    const mids = this.held.streams.flatMap((ssrc) => this.pictures.sends.get(ssrc) ?? []);
    void this.peer?.hold(this.held.sound, mids).catch(() => {});
  }

  private pair(): Pairing {
    const other = () => this.pairing.direct?.userId ?? "";
    return new Pairing({
      encryption: this.encryption,
      say: (word) => this.machine.state === "ready" && this.driver.run(this.machine.direct(word)),
      tracks: () => {
        const { camera, screen } = this.shows;
        const picture = (media: MediaStream | null) => media?.getVideoTracks()[0] ?? null;
        return {
          microphone: this.speaking.track,
          sound: screen?.getAudioTracks()[0] ?? null,
          camera: picture(camera),
          screen: picture(screen),
        };
      },
      mine: () => this.pictures.mine(this.peer?.shown() ?? []),
      screenEncoding: () => this.monitor.own.encoding(this.wishes.encoders.screen.maxBitrate, "direct"),
      theirs: () => this.pictures.of(other()),
      heard: (name, track) => {
        this.hearing.assign(name, other(), name === `${DIRECT}sound`);
        this.hearing.add(name, track);
      },
      served: () => marksOf(this.peer?.sounding ?? []),
      hear: (direct) => this.hearing.prefer(direct ? other() : ""),
      changed: (streams) => this.pictures.carried.forEach((ssrc, mid) => streams.includes(ssrc) && this.look(mid, ssrc)),
      hold: (sound, streams) => {
        this.held = { sound, streams };
        this.hold();
      },
      speaking: (on) => this.listener.speaking(other(), on),
      over: () => this.hearing.part(),
    });
  }

  /** Tell the server what this browser sends and wants. A resume repeats it, because the old socket may have lost it. */
  private announce(): void {
    if (this.machine.state !== "ready") return;
    const shown = this.peer?.shown() ?? [];
    if (shown.length) this.driver.run(this.machine.show(shown));
    // Without this, the server drops the audio of people who must use push-to-talk.
    this.driver.run(this.machine.speak(this.ssrc, this.priority.isActive));
    this.want(this.pixels);
  }

  private obtain(output: Exclude<Output, Wire>): void {
    switch (output.do) {
      case "state":
        if (output.state !== "ready") this.ducking.release();
        if (output.state === "ready") {
          this.transport?.again();
          this.recovery.answered();
        } else if (this.socket && output.state === "waiting") {
          // Unlike WebRTC, this transport is interrupted along with the signaling.
          this.socket.setOpen(false);
          this.listener.phase("waiting");
        }
        if (this.answered) this.announce();
        return this.allow();
      case "ready":
        this.ssrc = output.ready.ssrc;
        if (output.ready.experiments?.includes("cluster")) this.nodeMonitor = this.gateway?.monitor ?? null;
        this.watch();
        this.iceServers = output.ready.ice_servers ?? [];
        if (!this.iceServers.length) this.fallback.setRoundTrip(this.machine.handshakeMs);
        this.counting = setInterval(() => void this.count(), COUNT_MS);
        return void this.chooseTransport();
      case "selected":
        if (!this.socket) return;
        this.retiredPeer?.close();
        this.socket.setOpen(true);
        this.negotiated();
        return this.media("connected");
      case "answer":
        if (this.peer) void this.acceptAnswer(this.peer, output.sdp);
        return;
      case "speaking":
        if (output.mid !== null) {
          this.hearing.assign(output.mid, output.userId, output.screen ?? false);
          this.socket?.assignAudio(output.mid, output.ssrc, output.userId);
          this.peer?.assign(output.mid, output.userId);
        }
        this.ducking.set(output.userId, (output.flags & SPEAKING.PRIORITY) !== 0);
        if (output.userId && output.userId !== this.me && !this.pairing.hears(output.userId))
          this.listener.speaking(output.userId, (output.flags & SPEAKING.MICROPHONE) !== 0);
        return;
      case "streams":
        if (this.pictures.are(output.userId, output.streams, output.userId === this.me)) this.hold();
        this.configureScreen();
        return this.listener.streams(output.userId, output.streams);
      case "status":
        return this.monitor.setStatuses(output.streams);
      case "wanted":
        return this.demanded(output.streams);
      case "mapped":
        if (output.userId === this.me) {
          this.pictures.sends.set(output.ssrc, output.mid);
          this.hold();
          return this.demanded();
        }
        return this.map(output.mid, output.ssrc, output.userId);
      case "direct":
        return this.pairing.told(output.word);
      case "left":
        this.ducking.set(output.userId, false);
        this.pictures.left(output.userId);
        this.pairing.left(output.userId);
        return this.listener.left(output.userId);
      case "renew":
        this.dropped();
        return this.listener.renew();
      case "dismissed":
        this.dropped();
        return this.listener.dismissed();
      case "failed":
        this.end();
        return this.listener.failed(output.failure);
    }
  }
}
