// Runs the processor in the browser's audio thread.
import { Processor, type ToProcessor } from "./processor.ts";

declare abstract class AudioWorkletProcessor {
  readonly port: MessagePort;
}
declare function registerProcessor(name: string, processor: new () => AudioWorkletProcessor): void;
declare const sampleRate: number;

class GateProcessor extends AudioWorkletProcessor {
  private readonly processor = new Processor(sampleRate, (report) => this.port.postMessage(report));

  constructor() {
    super();
    this.port.onmessage = ({ data }: MessageEvent<ToProcessor>) => this.processor.receive(data);
  }

  process(inputs: Float32Array[][], outputs: Float32Array[][]): boolean {
    const output = outputs[0]?.[0];
    if (output) this.processor.process(inputs[0]?.[0], output);
    return true;
  }
}

registerProcessor("gate", GateProcessor);
