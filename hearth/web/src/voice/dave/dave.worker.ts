// The worker that holds a call's keys. Every frame of every transport passes through it.
import { TYPE, VIDEO_FLAG } from "../websocket/frames.ts";
import { type Davey, instantiate } from "./davey.ts";
import { CODEC, videoCodec } from "./frames.ts";
import { type Bytes, DAVE_VERSION, type FromWorker, type ToWorker, type TransformOptions } from "./protocol.ts";
import { Receiver } from "./receiver.ts";
import { Session } from "./session.ts";

type EncodedFrame = RTCEncodedAudioFrame | RTCEncodedVideoFrame;

interface Transformer {
  readable: ReadableStream<EncodedFrame>;
  writable: WritableStream<EncodedFrame>;
  options: TransformOptions;
  sendKeyFrameRequest?(): Promise<void>;
}

let davey: Davey;
let connectionId = 0;
let session: Session | undefined;
/** Slot → the user whose media it carries. */
const owners = new Map<string, string>();
const receivers = new Map<string, Receiver>();

const post = (message: FromWorker) => postMessage(message);

function createReceiver(slot: string, requestKeyframe: (() => void) | null): Receiver {
  const receiver = new Receiver((data) => session?.decrypt(owners.get(slot), requestKeyframe !== null, data, performance.now()) ?? null, requestKeyframe);
  receivers.set(slot, receiver);
  return receiver;
}

function handle(message: ToWorker, now: number): void {
  switch (message.type) {
    case "load":
      davey = instantiate(message.module);
      post({ type: "loaded" });
      // WebAssembly is compiled on first use. Get that done while the page connects.
      return void new davey.DAVESession(DAVE_VERSION, "1", "1").getSerializedKeyPackage();
    case "start":
      connectionId = message.connectionId;
      session = new Session(davey, message.userId, message.channelId, post);
      return post({ type: "started", connectionId });
    case "stop":
      session = undefined;
      owners.clear();
      for (const slot of receivers.keys()) if (slot.startsWith("ws")) receivers.delete(slot);
      return;
    case "signal":
      if (session?.handle(message.signal, now)) for (const receiver of receivers.values()) receiver.retry(now);
      return;
    case "owner":
      owners.set(message.slot, message.userId);
      return receivers.get(message.slot)?.retry(now);
    case "release":
      owners.delete(message.slot);
      receivers.delete(message.slot);
      return;
    case "encrypt": {
      const { frame } = message;
      const payload = session?.encrypt(frame.type === TYPE.AUDIO ? CODEC.OPUS : frame.flags & VIDEO_FLAG.H264 ? CODEC.H264 : CODEC.VP8, frame.payload as Bytes);
      if (payload) post({ type: "encrypted", frame: { ...frame, payload } });
      return;
    }
    case "decrypt": {
      const { frame, slot } = message;
      const isVideo = frame.type === TYPE.VIDEO;
      const receiver = receivers.get(slot) ?? createReceiver(slot, isVideo ? () => post({ type: "keyframe", source: frame.source }) : null);
      const deliver = (payload: Bytes, decodable: boolean) => decodable && post({ type: "decrypted", frame: { ...frame, payload } });
      return receiver.push({ data: frame.payload as Bytes, isKeyframe: isVideo && (frame.flags & VIDEO_FLAG.KEYFRAME) !== 0, deliver }, now);
    }
  }
}

async function transform(transformer: Transformer): Promise<void> {
  const { slot, isVideo } = transformer.options;
  const reader = transformer.readable.getReader();
  const writer = transformer.writable.getWriter();
  // Reads, writes and requests fail once the connection has closed.
  const ignore = () => undefined;
  const receiver = slot && createReceiver(slot, isVideo ? () => void transformer.sendKeyFrameRequest?.().catch(ignore) : null);
  for (;;) {
    const frame = (await reader.read().catch(ignore))?.value;
    if (!frame) return;
    // A late frame from an encrypted call mustn't fall under the next call's rules.
    if (transformer.options.connectionId !== connectionId) continue;
    const data = new Uint8Array(frame.data);
    // WebRTC reorders frames after this step, so it decides for itself which are decodable.
    const deliver = (result: Bytes) => {
      if (result !== data) frame.data = result.buffer;
      writer.write(frame).catch(ignore);
    };
    if (receiver) receiver.push({ data, isKeyframe: "type" in frame && frame.type === "key", deliver }, performance.now());
    else {
      const result = session?.encrypt(isVideo ? videoCodec(data, frame.getMetadata().mimeType) : CODEC.OPUS, data);
      if (result) deliver(result);
    }
  }
}

addEventListener("message", ({ data }: MessageEvent<ToWorker>) => handle(data, performance.now()));
addEventListener("rtctransform", (event) => void transform((event as Event & { transformer: Transformer }).transformer).catch(reportError));
