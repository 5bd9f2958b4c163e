// Runs the client's own microphone processing on raw 48 kHz floats, from standard input to standard output.
// It prints the CPU seconds that this took on standard error.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

const WEB = join(import.meta.dirname, "../../../hearth/web");
const RATE = 48_000;
const BLOCK = RATE / 100;
const require = createRequire(`${WEB}/`);

async function importProcessor() {
  const { build } = await import(require.resolve("rolldown"));
  const { output } = await build({ input: join(WEB, "src/voice/processor.ts"), write: false });
  return import(`data:text/javascript,${encodeURIComponent(output[0].code)}`);
}

async function readModel() {
  const directory = join(WEB, "src/voice/suppression");
  const wabt = await require("wabt")();
  const kernel = wabt.parseWat("kernel.wat", readFileSync(join(directory, "kernel.wat"), "utf8")).toBinary({}).buffer;
  return { kernel, weights: new Uint8Array(readFileSync(join(directory, "deepfilternet2.bin"))).buffer };
}

const { Processor } = await importProcessor();
const processor = new Processor(RATE, () => {});
processor.receive({ model: await readModel() });
processor.receive({ rule: { gate: "auto", thresholdDb: null } });
// No deadline applies here, so a busy machine must not trigger the fallback for slow devices.
Date.now = () => 0;

const input = new Float32Array(new Uint8Array(readFileSync(0)).buffer);
const output = new Float32Array(input.length);
const before = process.cpuUsage();
for (let start = 0; start < input.length; start += BLOCK) {
  processor.process(input.subarray(start, start + BLOCK), output.subarray(start, start + BLOCK));
}
const { user, system } = process.cpuUsage(before);
process.stderr.write(`${(user + system) / 1e6}\n`);
process.stdout.write(new Uint8Array(output.buffer));
