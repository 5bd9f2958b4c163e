// Strong noise suppression as a Web Audio node, loaded at its first use.
import { moduleUrl } from "virtual:rnnoise";
import { linkTimeout } from "../core/api/link.ts";
import { urgentCredentials } from "../core/api/pools.ts";
import { RATE } from "./rnnoise.ts";
import workletUrl from "./suppressor.worklet.ts?worker&url";

/** The microphone waits for the download, and uses the browser's noise suppression if it fails. */
const LOAD_TIMEOUT_MS = 25_000;

let loading: Promise<WebAssembly.Module> | null = null;

/** Compile it once for the page, outside of the audio thread, which would stutter. */
function load(): Promise<WebAssembly.Module> {
  loading ??= WebAssembly.compileStreaming(fetch(moduleUrl, { credentials: urgentCredentials(), signal: linkTimeout(LOAD_TIMEOUT_MS) })).catch((error: unknown) => {
    loading = null;
    throw error;
  });
  return loading;
}

/** Return a node that removes noise and adds 20 ms of delay. Throws if this browser cannot run it. `failed` is called
 * if it breaks later. It then lets all sound through. */
export async function makeSuppressor(context: AudioContext, failed: () => void): Promise<AudioWorkletNode> {
  // At 44,100 samples per second everything sounds nine percent higher to the network, which does no harm.
  if (context.sampleRate < 44_100 || context.sampleRate > RATE) throw new Error(`${context.sampleRate} samples a second`);
  const [module] = await Promise.all([load(), context.audioWorklet.addModule(workletUrl)]);
  const node = new AudioWorkletNode(context, "suppressor", { channelCount: 1, channelCountMode: "explicit", outputChannelCount: [1], processorOptions: { module } });
  node.port.onmessage = failed;
  node.onprocessorerror = failed;
  return node;
}

/** Return an AudioContext with the sample rate of calls. Firefox opens microphones only at their own rate. It is
 * recognised by a constraint that it lacks. */
export function microphoneContext(): AudioContext {
  const free = navigator.mediaDevices?.getSupportedConstraints().sampleRate ?? false;
  return new AudioContext({ latencyHint: "interactive", ...(free ? { sampleRate: RATE } : {}) });
}
