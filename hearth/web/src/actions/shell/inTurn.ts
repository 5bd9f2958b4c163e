// Changes of one thing, sent one after the other.

/**
 * Return a function that sends changes in their order, each after the answer to the one before.
 *
 * It returns the answer, or undefined if a newer change follows: the answer then lacks that change.
 */
export function inTurn(): <T>(send: () => Promise<T>) => Promise<T | undefined> {
  let last: Promise<unknown> = Promise.resolve();
  return async (send) => {
    const mine = last.then(send, send);
    last = mine;
    const answer = await mine;
    return mine === last ? answer : undefined;
  };
}
