// DAVE's opcodes (docs/develop/dave.md), and the messages between the page and its encryption worker.
import type { Frame } from "../websocket/frames.ts";

export const DAVE_VERSION = 1;
export const DAVE_OP = {
  SESSION: 4, JOINED: 11, LEFT: 13, PREPARE_TRANSITION: 21, TRANSITION_READY: 23, PREPARE_EPOCH: 24, EXTERNAL_SENDER: 25,
  KEY_PACKAGE: 26, PROPOSALS: 27, COMMIT_WELCOME: 28, COMMIT: 29, WELCOME: 30, INVALID_COMMIT: 31, POLICY: 102,
};

export type Bytes = Uint8Array<ArrayBuffer>;

/** The server's intent for the call, with the users who prevent encryption. */
export interface Policy {
  mode: string;
  encrypted: boolean;
  reason: "off" | "stage" | "bot" | "client" | null;
  user_ids: string[];
}

/** A gateway message, whether the channel requires encryption, or whether someone outside the call holds its keys. */
export type Signal = { op: number; d: unknown } | { required: boolean } | { exposed: boolean };

export interface EncryptionStatus {
  /**
   * `blocked`: the channel requires encryption, but the server doesn't offer it, so no media passes.
   * `exposed`: someone outside the call holds its keys, so no media is sent.
   */
  state: "encrypted" | "unencrypted" | "blocked" | "exposed";
  /** The group's 30 digits, or "" without a group. */
  code: string;
  reason: Policy["reason"];
  /** The users who hold the keys, or those who prevent encryption. */
  userIds: string[];
  /** The key holders who have left, according to the voice gateway. */
  departedIds?: string[];
  /** Whether others are connected, but we share no keys with them yet. */
  awaitsKeys?: boolean;
}

/** A transform without a slot encrypts. */
export interface TransformOptions {
  connectionId: number;
  isVideo: boolean;
  slot?: string;
}

export type OutgoingFrame = Omit<Frame, "serial">;

export type ToWorker =
  | { type: "load"; module: WebAssembly.Module }
  | { type: "start"; connectionId: number; userId: string; channelId: string }
  | { type: "stop" }
  | { type: "signal"; signal: Signal }
  | { type: "owner"; slot: string; userId: string }
  | { type: "release"; slot: string }
  | { type: "encrypt"; frame: OutgoingFrame }
  | { type: "decrypt"; slot: string; frame: Frame };

export type SessionEvent = { type: "send"; op: number; d: unknown } | { type: "status"; status: EncryptionStatus };

/** Results for the WebSocket transport. WebRTC's frames never visit the page. */
export type FrameEvent = { type: "encrypted"; frame: OutgoingFrame } | { type: "decrypted"; frame: Frame } | { type: "keyframe"; source: number };

export type FromWorker = { type: "loaded" } | { type: "started"; connectionId: number } | SessionEvent | FrameEvent;
