// Spaces a series of requests, so that it stays within its route's rate limit.

/** Return a function that waits until the next request is allowed. Call it before each one, after the previous response. */
export function createPacer(count: number, windowMs: number): () => Promise<void> {
  const responses: number[] = [];
  let hasStarted = false;
  return async () => {
    if (hasStarted) responses.push(performance.now());
    hasStarted = true;
    const waitMs = (responses.at(-count) ?? -Infinity) + windowMs - performance.now();
    if (waitMs > 0) await new Promise((done) => setTimeout(done, waitMs));
  };
}
