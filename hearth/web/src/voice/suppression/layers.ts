// Runs the layers of the model file, which packaging/derive_noise_model.py writes, on `kernel.wat`.
import type { Model } from "./model.ts";

/** A layer multiplies `windows` slices of its input, `stride` apart, by a matrix. That covers convolutions too. */
interface Shape {
  offset: number;
  /** The distance between the windows' matrices, or 0 if they share one. */
  groupBytes: number;
  inputs: number;
  outputs: number;
  windows: number;
  stride: number;
  /** The number of zeros ahead of the input. */
  padding: number;
  relu: boolean;
}

interface Kernel {
  quantize(from: number, end: number, to: number): number;
  multiply(matrix: number, from: number, fromEnd: number, to: number, toEnd: number, step: number, floor: number): void;
}

const PAGE_BYTES = 65_536;
const MAX_INPUTS = 32_768;
/** Room for the outputs of all layers. */
const OUTPUT_BYTES = 4 * PAGE_BYTES;
/** The kernel works in blocks, so it reads and writes up to this many values past an end. */
const BLOCK = 16;

export class Layers {
  private readonly kernel: Kernel;
  private readonly input: Float32Array;
  private readonly quantized: number;
  private readonly layers = new Map<string, { shape: Shape; output: Float32Array }>();

  /** Throws if the browser can't run the kernel. */
  constructor(model: Model) {
    const indexBytes = new DataView(model.weights).getUint32(0, true);
    // Worklets have no TextDecoder.
    const index = String.fromCharCode(...new Uint8Array(model.weights, 4, indexBytes));
    const matrices = new Uint8Array(model.weights, 4 + indexBytes);
    this.quantized = matrices.length + 4 * MAX_INPUTS;
    let free = this.quantized + 2 * MAX_INPUTS;
    const memory = new WebAssembly.Memory({ initial: Math.ceil((free + OUTPUT_BYTES) / PAGE_BYTES) });
    const instance = new WebAssembly.Instance(new WebAssembly.Module(model.kernel), { host: { memory } });
    this.kernel = instance.exports as unknown as Kernel;
    new Uint8Array(memory.buffer).set(matrices);
    this.input = new Float32Array(memory.buffer, matrices.length, MAX_INPUTS);
    for (const [name, shape] of Object.entries(JSON.parse(index) as Record<string, Shape>)) {
      const output = new Float32Array(memory.buffer, free, shape.windows * shape.outputs);
      free += 4 * (output.length + BLOCK);
      this.layers.set(name, { shape, output });
    }
  }

  /** Return a layer's output, which stays valid until that layer runs again. */
  run(name: string, values: Float32Array): Float32Array {
    const layer = this.layers.get(name);
    if (!layer) throw new Error(`unknown layer ${name}`);
    const { shape, output } = layer;
    const { input, kernel, quantized } = this;
    const length = (shape.windows - 1) * shape.stride + shape.inputs;
    input.fill(0, 0, shape.padding);
    input.set(values, shape.padding);
    input.fill(0, shape.padding + values.length, length + BLOCK);
    const step = kernel.quantize(input.byteOffset, input.byteOffset + 4 * length, quantized);
    const floor = shape.relu ? 0 : -Infinity;
    for (let i = 0; i < shape.windows; i += 1) {
      const from = quantized + 2 * i * shape.stride;
      const to = output.byteOffset + 4 * i * shape.outputs;
      kernel.multiply(
        shape.offset + i * shape.groupBytes,
        from,
        from + 2 * shape.inputs,
        to,
        to + 4 * shape.outputs,
        step,
        floor,
      );
    }
    return output;
  }
}
