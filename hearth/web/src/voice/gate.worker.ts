// Runs the processor on each frame of a microphone as soon as it arrives.
import type { Rule } from "./gate.ts";
import { Processor, type Report, type ToProcessor } from "./processor.ts";
import type { Model } from "./suppression/model.ts";

export type ToGateWorker = { output: WritableStream<AudioData> } | { input: ReadableStream<AudioData> | null } | ToProcessor;

const SILENCE: Report = { db: -100, open: false };
/** A device that delivers nothing for this long counts as silent, so that the user doesn't appear to be speaking. */
const STALL_MS = 500;

let writer: WritableStreamDefaultWriter<AudioData> | undefined;
let reader: ReadableStreamDefaultReader<AudioData> | undefined;
let processor: Processor | undefined;
let model: Model | null = null;
let rule: Rule = { gate: "shut", thresholdDb: null };
let ruleReceivedAt = 0;
let stallTimer: ReturnType<typeof setTimeout> | undefined;

function tell(report: Report): void {
  postMessage(report);
  clearTimeout(stallTimer);
  stallTimer = setTimeout(() => postMessage(SILENCE), STALL_MS);
}

/** Return the processor for a sample rate, which can change with the device. */
function processorFor(sampleRate: number): Processor {
  if (processor?.sampleRate === sampleRate) return processor;
  processor = new Processor(sampleRate, tell);
  const openMs = Math.max(0, (rule.openMs ?? 0) - (performance.now() - ruleReceivedAt));
  processor.receive({ rule: { ...rule, openMs } });
  processor.receive({ model });
  return processor;
}

/** Return the average of all channels. An audio interface may have its microphone on either one. */
function mixDown(frame: AudioData): Float32Array {
  const { numberOfFrames, numberOfChannels } = frame;
  const mixed = new Float32Array(numberOfFrames);
  const plane = new Float32Array(numberOfFrames);
  for (let planeIndex = 0; planeIndex < numberOfChannels; planeIndex += 1) {
    frame.copyTo(plane, { planeIndex, format: "f32-planar" });
    for (let i = 0; i < numberOfFrames; i += 1) mixed[i] = (mixed[i] as number) + (plane[i] as number) / numberOfChannels;
  }
  return mixed;
}

async function pass(frames: ReadableStreamDefaultReader<AudioData>): Promise<void> {
  for (;;) {
    const { value: frame } = await frames.read();
    if (!frame) return;
    const { sampleRate, numberOfFrames, timestamp } = frame;
    const data = new Float32Array(numberOfFrames);
    processorFor(sampleRate).process(mixDown(frame), data);
    frame.close();
    await writer?.write(
      new AudioData({ format: "f32-planar", sampleRate, numberOfChannels: 1, numberOfFrames, timestamp, data }),
    );
  }
}

addEventListener("message", ({ data }: MessageEvent<ToGateWorker>) => {
  if ("output" in data) {
    writer = data.output.getWriter();
    postMessage(SILENCE);
  } else if ("rule" in data) {
    rule = data.rule;
    ruleReceivedAt = performance.now();
    processor?.receive(data);
  } else if ("model" in data) {
    model = data.model;
    processor?.receive(data);
  } else {
    // The streams fail once their tracks have stopped. The page notices if levels stay away for another reason.
    reader?.cancel().catch(() => {});
    reader = data.input?.getReader();
    if (reader) pass(reader).catch(() => {});
  }
});
