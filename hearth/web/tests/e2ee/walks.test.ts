// Seeded walks. `HEARTH_SEEDS=0-999` runs others, as tests/integration/e2ee/test_walks.py does.
import { test, vi } from "vitest";
import { HonestWalk } from "./honestWalk.ts";
import { HostileWalk } from "./hostileWalk.ts";
import { seeds } from "./random.ts";
import { shortcuts } from "./shortcuts.ts";

vi.mock(import("@noble/curves/ed25519.js"), async (real) => (await import("./shortcuts.ts")).fastCurves(await real()));
vi.mock(import("../../src/core/e2ee/envelope.ts"), async (real) => (await import("./shortcuts.ts")).cheapEnvelope(await real()));

/** A walk with real age files takes several times as long. */
const AGE_INTERVAL = 20;

async function run(walk: HonestWalk | HostileWalk, seed: number): Promise<void> {
  shortcuts.usesAge = seed % AGE_INTERVAL === 0;
  try {
    await walk.run();
  } catch (cause) {
    throw new Error(`The walk failed after these steps:\n${walk.log.join("\n")}`, { cause });
  }
}

test.for(seeds(8))("whoever keeps their key reads everything that was sent to it: seed %i", (seed) =>
  run(new HonestWalk(seed), seed),
);

test.for(seeds(5))("a lying server gains no message: seed %i", (seed) => run(new HostileWalk(seed), seed));
