// Memos that the whole page shares. Each is created on first use, so that the first messages don't wait for it.
import { type Accessor, createMemo, createRoot } from "solid-js";

/** Return a memo that lives as long as the page. */
export function sharedMemo<T>(compute: () => T): Accessor<T> {
  let memo: Accessor<T> | undefined;
  return () => (memo ??= createRoot(() => createMemo(compute), null))();
}

/** Return a function with such a memo for each key. */
export function sharedMemos<T>(compute: (key: string) => T): (key: string) => T {
  const memos = new Map<string, Accessor<T>>();
  return (key) => {
    const memo = memos.get(key) ?? sharedMemo(() => compute(key));
    memos.set(key, memo);
    return memo();
  };
}
