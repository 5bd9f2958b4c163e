// Seeded walks. `HEARTH_SEEDS=0-999` runs others, as tests/integration/e2ee/test_walks.py does.
import { onTestFailed, test, vi } from "vitest";
import { HonestWalk } from "./honestWalk.ts";
import { HostileWalk } from "./hostileWalk.ts";
import { seeds } from "./random.ts";
import { shortcuts } from "./shortcuts.ts";

vi.mock(import("@noble/curves/ed25519.js"), async (real) => (await import("./shortcuts.ts")).fastCurves(await real()));
vi.mock(import("../../src/core/e2ee/envelope.ts"), async (real) => (await import("./shortcuts.ts")).cheapEnvelope(await real()));

/** A walk with real age files takes several times as long. */
const AGE_INTERVAL = 20;

test.for(seeds(8))("whoever keeps their key reads everything that was sent to it: seed %i", async (seed) => {
  shortcuts.usesAge = seed % AGE_INTERVAL === 0;
  const walk = new HonestWalk(seed);
  onTestFailed(() => console.error(walk.log.join("\n")));
  await walk.run();
});

test.for(seeds(5))("a lying server gains no message: seed %i", async (seed) => {
  shortcuts.usesAge = seed % AGE_INTERVAL === 0;
  const walk = new HostileWalk(seed);
  onTestFailed(() => console.error(walk.log.join("\n")));
  await walk.run();
});
