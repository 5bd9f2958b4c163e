// Deletes entries from a store without leaking memory.
import { batch } from "solid-js";
import { produce, type SetStoreFunction, unwrap } from "solid-js/store";

/** Solid keeps a signal for every key that a store ever had, and has no API to release one. */
export function deleteKeys<T>(store: Record<string, T>, set: SetStoreFunction<Record<string, T>>, keys: string[]): void {
  // Readers run again after the batch, and subscribe to a new signal if they still want the key.
  batch(() => {
    set(produce((all) => keys.forEach((key) => delete all[key])));
    const raw = unwrap(store);
    const signals = Object.getOwnPropertySymbols(raw).find((symbol) => symbol.description === "store-node");
    if (signals) for (const key of keys) Reflect.deleteProperty(Reflect.get(raw, signals) as object, key);
  });
}
