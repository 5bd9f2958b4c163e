// The client's side of the voice gateway (version 8), as a pure state machine.
import type { Limit, SenderLimit } from "../core/voice/videoDetails.ts";
import type { Wire } from "../gateway/driver.ts";
import { Line } from "../gateway/line.ts";
import { callEncryption } from "../i18n/callEncryption.ts";
import { voice } from "../i18n/voice.ts";
import type { Told, Word } from "./direct.ts";
import { NO_ANSWER } from "./failures.ts";

const text = voice.failure;

/** A task for the caller. */
export type Output =
  | Wire
  | { do: "state"; state: State }
  /** The gateway is ready for an offer. */
  | { do: "ready"; ready: Ready }
  | { do: "answer"; sdp: string }
  /** The server accepts our tracks over the WebSocket. */
  | { do: "selected" }
  | { do: "speaking"; userId: string; flags: number; mid: string | null; screen?: boolean; ssrc?: number }
  /** Everything that somebody shows now. */
  | { do: "streams"; userId: string; streams: Stream[] }
  /** A section of our offer now carries this stream, or nothing if there is no user. */
  | { do: "mapped"; userId: string; ssrc: number; mid: string }
  | { do: "left"; userId: string }
  /** A message about the direct connection. */
  | { do: "direct"; word: Told }
  /** The best quality that anyone wants of each of our streams, in percent. Others are not wanted. */
  | { do: "wanted"; streams: Record<number, number> }
  | { do: "status"; streams: StreamStatus[] }
  /** The token is used up: ask the main gateway for another one. */
  | { do: "renew" }
  /** The server removed or moved the person. The main gateway says why. */
  | { do: "dismissed" }
  | { do: "failed"; failure: Failure };

/** `waiting`: the socket is gone, but media may still arrive. `ready`: messages can be sent. */
export type State = "connecting" | "waiting" | "ready" | "over";

/** Why voice ended, and what the person can do. `again` says whether another try can help. */
export interface Failure {
  text: string;
  way: string;
  again: boolean;
  /** Whether a DM call has ended because nobody took it. */
  unanswered?: true;
  /** Whether the connection test can tell more. */
  check?: true;
  /** Whether the connection has merely broken. A call that was connected then retries by itself. */
  transient?: true;
}

export interface Ready {
  ssrc: number;
  ice_servers?: RTCIceServer[];
  /** Contains "cluster" if the room can move to another machine. */
  experiments?: string[];
}

/** A camera or a screen, named by its SSRC in the room. */
export interface Stream {
  type: "video" | "screen";
  ssrc: number;
  active: boolean;
  /** The users who watch a screen. */
  watchers?: string[];
  /** Its publisher is switching transports, and will continue under a new SSRC. */
  interrupted?: boolean;
}

/** The server's view of a video that we send or receive (docs/develop/voice.md). */
export interface StreamStatus {
  ssrc: number;
  /** The codecs that all viewers of our stream decode. */
  codecs?: string[];
  limit?: Limit | null;
  paused?: boolean;
  max_bitrate?: number | null;
  limited_viewers?: number;
}

/** The codecs that we decode, and what limits our streams, by SSRC. */
export interface StreamFeedback {
  codecs: string[];
  limits: Record<number, SenderLimit>;
}

/** A track that we send over the WebSocket. */
export interface PublishedTrack {
  id: number;
  type: "audio" | "video" | "screen" | "screen_audio";
}

type Shown = { type?: string; ssrc: number; active?: boolean; mid?: string | null; watchers?: string[]; interrupted?: boolean };

export interface Payload {
  op: number;
  d: unknown;
  seq?: number;
}

export interface Identity {
  server_id: string;
  channel_id: string;
  user_id: string;
  session_id: string;
  token: string;
}

/** The flags of opcode 5. */
export const SPEAKING = { MICROPHONE: 1 << 0, PRIORITY: 1 << 2 } as const;

export const OP = {
  IDENTIFY: 0,
  SELECT: 1,
  READY: 2,
  HEARTBEAT: 3,
  SESSION: 4,
  SPEAKING: 5,
  ACK: 6,
  RESUME: 7,
  HELLO: 8,
  RESUMED: 9,
  VIDEO: 12,
  LEFT: 13,
  WANTS: 15,
  DIRECT: 100,
  ATTACH_VIDEO: 101,
  STREAM_STATUS: 103,
};
export const LONGEST_WAIT_MS = 5_000;
export const HELLO_MS = 8_000;
/** How long the server may take to answer Identify or an offer. */
const ANSWER_MS = 10_000;
/** How long the first connection may take. */
const FIRST_MS = 20_000;
/** An attempt that is older when the network returns began during the outage. */
const STALE_ATTEMPT_MS = 1_500;
/** Maximum failed connections in a row. */
const MOST_TRIES = 8;

/** Close codes after which a new token is needed. */
const RENEW = new Set([4003, 4004, 4006, 4009, 4011]);
const DISMISSED = new Set([4014, 4022]);
export const ENCRYPTION_REQUIRED: Failure = { ...callEncryption.required, again: true };
const FAILURES: Record<number, Failure> = {
  4012: { ...text.outdated, again: false },
  4016: { ...text.outdated, again: false },
  4017: ENCRYPTION_REQUIRED,
  4020: { ...text.rejected, again: true, transient: true },
  4021: { ...text.tooMuch, again: true, transient: true },
};

/** One connection to one channel. Times are monotonic milliseconds. `random` returns 0 ≤ x < 1. */
export class Machine {
  state: State = "waiting";
  /** The highest DAVE version to announce. */
  daveVersion = 0;
  /** The time from Identify to Ready. */
  handshakeMs = Infinity;
  private readonly line: Line;
  private readonly url: string;
  private readonly identity: Identity;
  private ready = false;
  private identified = false;
  /** Whether Identify or Resume was sent on the current socket. */
  private introduced = false;
  private startedAt = 0;
  private seq = -1;
  private rev = 0;
  private answerBy: number | null = null;
  private firstBy: number | null = null;

  constructor(url: string, identity: Identity, random: () => number) {
    this.url = url;
    this.identity = identity;
    this.line = new Line(HELLO_MS, LONGEST_WAIT_MS, random);
  }

  start(now: number): Output[] {
    if (this.state === "over" || this.line.up) return [];
    if (!this.ready) this.firstBy ??= now + FIRST_MS;
    this.introduced = false;
    this.startedAt = now;
    this.line.connecting(now);
    return [...this.turn("connecting"), { do: "connect", url: this.url }];
  }

  opened(now: number): Output[] {
    this.line.opened(now);
    return [];
  }

  receive(payload: Payload, now: number): Output[] {
    const { op, d } = payload;
    if (typeof payload.seq === "number") this.seq = payload.seq;
    switch (op) {
      case OP.HELLO:
        this.line.hello((d as { heartbeat_interval: number }).heartbeat_interval, now);
        this.answerBy = now + ANSWER_MS;
        return [this.introduce()];
      case OP.READY:
        this.ready = true;
        if (this.answerBy !== null) this.handshakeMs = now - (this.answerBy - ANSWER_MS);
        this.answerBy = this.firstBy = null;
        this.line.tries = 0;
        return [...this.turn("ready"), { do: "ready", ready: d as Ready }];
      case OP.RESUMED:
        this.answerBy = null;
        this.line.tries = 0;
        return this.turn("ready");
      case OP.SESSION: {
        const { rev, type, sdp } = d as { rev?: number; type?: string; sdp?: string };
        if (rev !== this.rev || !(sdp || type === "websocket")) return [];
        this.answerBy = null;
        return [sdp ? { do: "answer", sdp } : { do: "selected" }];
      }
      case OP.ACK:
        this.line.acknowledged();
        return [];
      case OP.SPEAKING: {
        const { user_id, speaking, mid, screen, ssrc } = d as {
          ssrc?: number;
          user_id: string | null;
          speaking?: number;
          mid?: string | null;
          screen?: boolean;
        };
        return [{ do: "speaking", userId: user_id ?? "", flags: speaking ?? 0, mid: mid ?? null, screen, ssrc }];
      }
      case OP.VIDEO: {
        const { user_id, audio_ssrc, streams = [] } = d as { user_id: string | null; audio_ssrc?: number; streams?: Shown[] };
        const carried = streams.flatMap((one): Output[] =>
          one.mid ? [{ do: "mapped", userId: user_id ?? "", ssrc: one.ssrc, mid: one.mid }] : [],
        );
        if (user_id === null || audio_ssrc === undefined) return carried;
        const shown = streams.map((one): Stream => ({
          type: one.type === "screen" ? "screen" : "video",
          ssrc: one.ssrc,
          active: one.active ?? true,
          ...(one.watchers ? { watchers: one.watchers } : {}),
          ...(one.interrupted ? { interrupted: true } : {}),
        }));
        return [{ do: "streams", userId: user_id, streams: shown }, ...carried];
      }
      case OP.LEFT:
        return [{ do: "left", userId: (d as { user_id: string }).user_id }];
      case OP.DIRECT:
        return [{ do: "direct", word: d as Told }];
      case OP.WANTS:
        return [{ do: "wanted", streams: numbersOf(d as Record<string, unknown>) }];
      case OP.STREAM_STATUS:
        return [{ do: "status", streams: (d as { streams?: StreamStatus[] }).streams ?? [] }];
      default:
        return [];
    }
  }

  /** Handle a socket that closed or never opened. */
  closed(code: number, now: number): Output[] {
    if (this.state === "over" || this.line.waits) return [];
    this.answerBy = null;
    const failure = FAILURES[code];
    if (DISMISSED.has(code)) return [...this.end(), { do: "dismissed" }];
    if (failure) return this.fail(failure);
    // A token can identify only once. Without Ready, another one is needed.
    if (RENEW.has(code) || (this.identified && !this.ready)) return [...this.end(), { do: "renew" }];
    if (this.line.tries >= MOST_TRIES) return this.fail(NO_ANSWER);
    this.line.retry(now);
    return this.turn("waiting");
  }

  /** Return when `tick` is due, or null for never. */
  wakeAt(): number | null {
    const at = Math.min(...this.line.times(), this.answerBy ?? Infinity, this.firstBy ?? Infinity);
    return at === Infinity ? null : at;
  }

  tick(now: number): Output[] {
    if (this.firstBy !== null && now >= this.firstBy) return [{ do: "close", code: 4000 }, ...this.fail(NO_ANSWER)];
    if (this.answerBy !== null && now >= this.answerBy) return this.giveUp(now);
    const due = this.line.tick(now);
    if (due === "connect") return this.start(now);
    if (due === "give up") return this.giveUp(now);
    return due ? this.beat(now) : [];
  }

  beat(now: number): Output[] {
    return [this.send(OP.HEARTBEAT, { t: Math.round(now), seq_ack: this.seq })];
  }

  /** Send an offer. Only the answer to the newest offer is used. */
  offer(sdp: string, connectionId: string, now: number): Output[] {
    this.rev += 1;
    this.answerBy = now + ANSWER_MS;
    return [
      this.send(OP.SELECT, { protocol: "webrtc", type: "offer", rev: this.rev, data: sdp, rtc_connection_id: connectionId }),
    ];
  }

  /** Send and receive media over the WebSocket. This replaces a WebRTC connection, and a later offer replaces this. */
  selectWebSocket(tracks: PublishedTrack[], now: number): Output[] {
    this.rev += 1;
    this.answerBy = now + ANSWER_MS;
    return [this.send(OP.SELECT, { protocol: "websocket", rev: this.rev, tracks })];
  }

  /** Allow the server to forward sound. It measures the level itself. */
  speak(ssrc: number, hasPriority = false): Output[] {
    const speaking = SPEAKING.MICROPHONE | (hasPriority ? SPEAKING.PRIORITY : 0);
    return [this.send(OP.SPEAKING, { speaking, delay: 0, ssrc })];
  }

  /** Say what the sections of the offer send. */
  show(streams: { type: "video" | "screen"; mid: string; active: boolean }[]): Output[] {
    return [this.send(OP.VIDEO, { audio_ssrc: 0, video_ssrc: 0, rtx_ssrc: 0, streams })];
  }

  /** Say which video is on the page, by SSRC and pixels. No other cameras are sent. */
  want(pixels: Record<string, number>, feedback?: StreamFeedback): Output[] {
    const wanted = Object.fromEntries(Object.keys(pixels).map((ssrc) => [ssrc, 100]));
    return [this.send(OP.WANTS, { any: 0, ...wanted, pixelCounts: pixels, ...feedback })];
  }

  /** Send a message about the direct connection. */
  direct(word: Word): Output[] {
    return [this.send(OP.DIRECT, word)];
  }

  /** Send a step of the key exchange. The server asks again for steps that are lost with a socket. */
  exchangeKeys(op: number, d: unknown): Output[] {
    return this.introduced ? [this.send(op, d)] : [];
  }

  /** End the connection. */
  stop(): Output[] {
    return [{ do: "close", code: 1000 }, ...this.end()];
  }

  /** End the connection, but stay in the channel and ask for a new one. */
  abandon(): Output[] {
    return [{ do: "close", code: 4000 }, ...this.end(), { do: "renew" }];
  }

  private introduce(): Output {
    const { server_id, session_id, token } = this.identity;
    this.introduced = true;
    if (this.ready) return { do: "send", op: OP.RESUME, d: { server_id, session_id, token, seq_ack: this.seq } };
    this.identified = true;
    return {
      do: "send",
      op: OP.IDENTIFY,
      d: { ...this.identity, video: true, streams: [], max_dave_protocol_version: this.daveVersion, dave_json: true },
    };
  }

  private send(op: number, d: unknown): Output {
    return { do: "send", op, d };
  }

  /** Abandon an unresponsive socket, and reconnect. */
  giveUp(now: number): Output[] {
    return [{ do: "close", code: 4000 }, ...this.closed(4000, now)];
  }

  /** Replace the socket without a pause, because the network has changed. */
  reconnect(now: number): Output[] {
    this.line.tries = 0;
    return [...this.giveUp(now), ...this.start(now)];
  }

  /** Skip the pause or a hung attempt, because the server is reachable again. */
  hurry(now: number): Output[] {
    const isHung = this.state === "connecting" && !this.introduced && now - this.startedAt > STALE_ATTEMPT_MS;
    return isHung || this.line.waits ? this.reconnect(now) : [];
  }

  private fail(failure: Failure): Output[] {
    return [...this.end(), { do: "failed", failure }];
  }

  private end(): Output[] {
    this.line.end();
    this.answerBy = this.firstBy = null;
    return this.turn("over");
  }

  private turn(state: State): Output[] {
    if (this.state === state) return [];
    this.state = state;
    return [{ do: "state", state }];
  }
}

/** Return the entries whose names are SSRCs. */
function numbersOf(d: Record<string, unknown>): Record<number, number> {
  return Object.fromEntries(
    Object.entries(d).filter((pair): pair is [string, number] => /^\d+$/.test(pair[0]) && typeof pair[1] === "number"),
  );
}
