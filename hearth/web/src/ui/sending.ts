// A form that is sent to the server: whether it waits, and the error of the last try.
import { type Accessor, createSignal } from "solid-js";
import { reasonOf } from "../core/api/refusal.ts";
import { holdButton } from "./clicks/pending.ts";
import { reloadIfGone } from "./loading/gone.ts";

/** `work` sends the form. Call `send` when somebody submits it. */
export function sending(work: () => Promise<unknown>): { busy: Accessor<boolean>; error: Accessor<string>; send: () => Promise<void> } {
  const [busy, setBusy] = createSignal(false);
  const [error, setError] = createSignal("");
  const send = async () => {
    setBusy(true);
    setError("");
    try {
      await holdButton(work());
    } catch (failure) {
      reloadIfGone(failure);
      setError(reasonOf(failure));
    } finally {
      setBusy(false);
    }
  };
  return { busy, error, send };
}
