// Leads a microphone through the processor, in a worker where the browser allows that, and otherwise through Web Audio.
// oxlint-disable import/default -- Vite generates these exports.
import type { ToGateWorker } from "./gate.worker.ts";
import workerUrl from "./gate.worker.ts?worker&url";
import workletUrl from "./gate.worklet.ts?worker&url";
import type { Report, ToProcessor } from "./processor.ts";

declare class MediaStreamTrackProcessor {
  constructor(options: { track: MediaStreamTrack; maxBufferSize: number });
  readonly readable: ReadableStream<AudioData>;
}
declare class MediaStreamTrackGenerator extends MediaStreamTrack {
  constructor(options: { kind: "audio" });
  readonly writable: WritableStream<AudioData>;
}

export interface GateThread {
  /** The gate's output. It outlives the sources. */
  readonly track: MediaStreamTrack;
  /** Replace the input with a device or with a node of the microphone's context. */
  listen(source: MediaStream | AudioNode | null): void;
  send(message: ToProcessor): void;
  close(): void;
}

/** Frames of 10 ms. After a hiccup, they are sent late rather than lost. */
const MAX_WAITING_FRAMES = 30;
const LOAD_TIMEOUT_MS = 10_000;

const rules: { createScriptURL(url: string): string } = { createScriptURL: () => workerUrl };
let policy: typeof rules | undefined;

async function startInWorker(tell: (report: Report) => void): Promise<GateThread> {
  policy ??= (window.trustedTypes?.createPolicy("hearth-gate", rules) as typeof rules | undefined) ?? rules;
  const worker = new Worker(policy.createScriptURL(workerUrl), { type: "module" });
  const post = (message: ToGateWorker, stream?: Transferable | null) => worker.postMessage(message, stream ? [stream] : []);
  const track = new MediaStreamTrackGenerator({ kind: "audio" });
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    await new Promise((resolve, reject) => {
      worker.onmessage = resolve;
      worker.onerror = reject;
      timer = setTimeout(reject, LOAD_TIMEOUT_MS);
      post({ output: track.writable }, track.writable);
    });
  } catch (error) {
    worker.terminate();
    throw error;
  } finally {
    clearTimeout(timer);
  }
  worker.onmessage = ({ data }: MessageEvent<Report>) => tell(data);
  let node: AudioNode | null = null;
  return {
    track,
    listen(source) {
      node?.disconnect();
      node = source && "context" in source ? source : null;
      const [heard] = (node ? streamOf(node) : (source as MediaStream | null))?.getAudioTracks() ?? [];
      const input = heard ? new MediaStreamTrackProcessor({ track: heard, maxBufferSize: MAX_WAITING_FRAMES }).readable : null;
      post({ input }, input);
    },
    send: (message) => post(message),
    close: () => worker.terminate(),
  };
}

function streamOf(node: AudioNode): MediaStream {
  const destination = (node.context as AudioContext).createMediaStreamDestination();
  destination.channelCount = 1;
  node.connect(destination);
  return destination.stream;
}

/** Return the processor as a Web Audio node. Its port takes `ToProcessor` messages. */
export async function makeProcessorNode(context: AudioContext): Promise<AudioWorkletNode> {
  await context.audioWorklet.addModule(workletUrl);
  return new AudioWorkletNode(context, "gate", { channelCount: 1, channelCountMode: "explicit", outputChannelCount: [1] });
}

async function startInWorklet(context: AudioContext, tell: (report: Report) => void): Promise<GateThread> {
  const gate = await makeProcessorNode(context);
  gate.port.onmessage = ({ data }: MessageEvent<Report>) => tell(data);
  let node: AudioNode | null = null;
  return {
    track: streamOf(gate).getAudioTracks()[0] as MediaStreamTrack,
    listen(source) {
      node?.disconnect();
      node = !source || "context" in source ? source : context.createMediaStreamSource(source);
      node?.connect(gate);
    },
    send: (message) => gate.port.postMessage(message),
    close: () => {},
  };
}

/** Start a gate that calls `tell` about 30 times a second. Web Audio is the last resort, because it runs on the speaker's clock, behind a queue that adds 40 ms or more. */
export function startGate(getContext: () => AudioContext, tell: (report: Report) => void): Promise<GateThread> {
  const useWebAudio = () => startInWorklet(getContext(), tell);
  return "MediaStreamTrackGenerator" in globalThis ? startInWorker(tell).catch(useWebAudio) : useWebAudio();
}
