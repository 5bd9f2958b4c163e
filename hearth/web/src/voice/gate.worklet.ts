// Runs the gate in the browser's audio thread.
import { Gate, type Rule } from "./gate.ts";

declare abstract class AudioWorkletProcessor {
  readonly port: MessagePort;
}
declare function registerProcessor(name: string, processor: new () => AudioWorkletProcessor): void;
declare const sampleRate: number;

class GateProcessor extends AudioWorkletProcessor {
  private readonly gate = new Gate(sampleRate, (told) => this.port.postMessage(told));

  constructor() {
    super();
    this.port.onmessage = ({ data }: MessageEvent<Rule>) => this.gate.obey(data);
  }

  process(inputs: Float32Array[][], outputs: Float32Array[][]): boolean {
    const output = outputs[0]?.[0];
    if (output) this.gate.process(inputs[0]?.[0], output);
    return true;
  }
}

registerProcessor("gate", GateProcessor);
