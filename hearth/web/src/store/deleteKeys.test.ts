// @vitest-environment happy-dom
import { createMemo, createRoot } from "solid-js";
import { createStore, unwrap } from "solid-js/store";
import { expect, test } from "vitest";
import { deleteKeys } from "./deleteKeys.ts";

test("a deleted key leaves nothing behind, unless something still reads it", () => {
  const [store, set] = createStore<Record<string, number>>({});
  set({ watched: 1, unused: 2 });
  const watched = createRoot(() => createMemo(() => store.watched));
  deleteKeys(store, set, ["watched", "unused"]);
  const raw = unwrap(store);
  expect(Object.getOwnPropertySymbols(raw).flatMap((key) => Object.keys(Reflect.get(raw, key) as object))).toEqual(["watched"]);
  expect(watched()).toBeUndefined();
  set("watched", 3);
  expect(watched()).toBe(3);
});
