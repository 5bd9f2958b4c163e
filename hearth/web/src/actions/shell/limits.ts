// A notice when requests wait because there were too many.
import { whenSlowed } from "../../api/client.ts";

const AGAIN_MS = 10_000;

/** Call `say` with the seconds to wait, but not for each request of a burst. */
export function tellOfLimits(say: (seconds: number) => void): void {
  let last = -AGAIN_MS;
  whenSlowed((seconds) => {
    if (performance.now() - last < AGAIN_MS) return;
    last = performance.now();
    say(Math.ceil(seconds));
  });
}
