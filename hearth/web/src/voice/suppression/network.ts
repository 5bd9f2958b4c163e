// The neural network of DeepFilterNet2 (Schröter et al., 2022), one frame at a time.
import { Layers } from "./layers.ts";
import type { Model } from "./model.ts";

/** The network returns a gain for each band, and a filter over five frames for each of the lowest bins. */
export const BANDS = 32;
export const FILTERED_BINS = 96;
export const TAPS = 5;

const CHANNELS = 64;
const STATE_SIZE = 256;
const FEATURE_FRAMES = 3;

export interface Estimate {
  gains: Float32Array;
  /** Complex numbers, by bin and then from the oldest frame to the newest. */
  taps: Float32Array;
}

const sigmoid = (x: number): number => 1 / (1 + Math.exp(-x));
const tanh = (x: number): number => 2 * sigmoid(2 * x) - 1;

function addTo(sum: Float32Array, values: Float32Array): Float32Array {
  for (let i = 0; i < sum.length; i += 1) sum[i] = (sum[i] as number) + (values[i] as number);
  return sum;
}

/** Append a frame to a history that is ordered by frequency, time and channel, and drop the oldest one. */
function append(history: Float32Array, frame: Float32Array, channels: number): Float32Array {
  const depth = history.length / frame.length;
  history.copyWithin(0, channels);
  for (let from = 0; from < frame.length; from += channels) {
    const to = from * depth + (depth - 1) * channels;
    for (let i = 0; i < channels; i += 1) history[to + i] = frame[from + i] as number;
  }
  return history;
}

/** A gated recurrent unit. */
class Gru {
  private readonly state = new Float32Array(STATE_SIZE);
  private readonly inputLayer: string;
  private readonly stateLayer: string;

  constructor(name: string) {
    this.inputLayer = `${name}.input`;
    this.stateLayer = `${name}.state`;
  }

  step(layers: Layers, input: Float32Array): Float32Array {
    const { state } = this;
    const fresh = layers.run(this.inputLayer, input);
    const kept = layers.run(this.stateLayer, state);
    for (let i = 0; i < STATE_SIZE; i += 1) {
      const reset = sigmoid((fresh[i] as number) + (kept[i] as number));
      const update = sigmoid((fresh[STATE_SIZE + i] as number) + (kept[STATE_SIZE + i] as number));
      const candidate = tanh((fresh[2 * STATE_SIZE + i] as number) + reset * (kept[2 * STATE_SIZE + i] as number));
      state[i] = (1 - update) * candidate + update * (state[i] as number);
    }
    return state;
  }
}

export class Network {
  private readonly layers: Layers;
  private readonly bandHistory = new Float32Array(BANDS * FEATURE_FRAMES);
  private readonly binHistory = new Float32Array(FILTERED_BINS * FEATURE_FRAMES * 2);
  private readonly skipHistory = new Float32Array(FILTERED_BINS * TAPS * CHANNELS);
  private readonly joined = new Float32Array((BANDS / 2) * CHANNELS);
  private readonly encoder = new Gru("encoder.0");
  private readonly gainUnits = [new Gru("gains.0"), new Gru("gains.1")];
  private readonly tapUnits = [new Gru("taps.0"), new Gru("taps.1")];

  constructor(model: Model) {
    this.layers = new Layers(model);
  }

  /** Take the normalized features of a frame, and return the estimate for the frame two before it. */
  step(bands: Float32Array, bins: Float32Array): Estimate {
    const { layers, joined } = this;
    const bands0 = layers.run("bands.0", append(this.bandHistory, bands, 1));
    const bands1 = layers.run("bands.1", bands0);
    const bands2 = layers.run("bands.2", bands1);
    const bands3 = layers.run("bands.3", bands2);
    const bins0 = layers.run("bins.0", append(this.binHistory, bins, 2));
    joined.set(bands3);
    joined.set(layers.run("bins.2", layers.run("bins.1", bins0)), bands3.length);
    const embedding = this.encoder.step(layers, layers.run("encoder.in", joined));

    let gains = layers.run("gains.out", this.recur(this.gainUnits, layers.run("gains.in", embedding)));
    gains = layers.run("decode.3", addTo(gains, layers.run("skip.3", bands3)));
    gains = layers.run("decode.2", addTo(gains, layers.run("skip.2", bands2)));
    gains = layers.run("decode.1", addTo(gains, layers.run("skip.1", bands1)));
    gains = layers.run("decode.0", addTo(gains, layers.run("skip.0", bands0)));
    for (let i = 0; i < BANDS; i += 1) gains[i] = sigmoid(gains[i] as number);

    const taps = layers.run("taps.out", this.recur(this.tapUnits, layers.run("taps.in", embedding)));
    for (let i = 0; i < taps.length; i += 1) taps[i] = tanh(taps[i] as number);
    addTo(taps, layers.run("taps.skip", append(this.skipHistory, bins0, CHANNELS)));
    return { gains, taps };
  }

  /** Run a stack of recurrent units, and add its output to `input`. */
  private recur(units: Gru[], input: Float32Array): Float32Array {
    let output = input;
    for (const unit of units) output = unit.step(this.layers, output);
    return addTo(input, output);
  }
}
