// Leads to a saved DM key on this device, from whichever state it is in.
import { createEffect, createMemo, createSignal, type JSX, Match, on, Switch } from "solid-js";
import { createKey } from "../../actions/e2ee/ownKey.ts";
import { dmKeys as text } from "../../i18n/dmKeys.ts";
import { hasKeys, keyState, keyStatus } from "../../store/e2ee/keys.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import { ProofDialog } from "../users/Proof.tsx";
import { keyDialog } from "./keyDialog.ts";
import { SaveKeyDialog } from "./SaveKey.tsx";
import { UnlockPanel } from "./Unlock.tsx";

export function SetUpDialog(props: { onDone: () => void; onClose: () => void }): JSX.Element {
  const [isCreating, setCreating] = createSignal(false);
  const step = createMemo(() => {
    if (isCreating() || !hasKeys()) return "create";
    if (keyStatus() !== "ready") return "unlock";
    return keyState().isSaved ? "done" : "save";
  });
  createEffect(on(step, (now) => now === "done" && props.onDone()));
  const create = (password: string) => {
    setCreating(true);
    return createKey(null, password).finally(() => setCreating(false));
  };
  return (
    <Switch>
      <Match when={step() === "create"}>
        <ProofDialog {...text.setUp} run={create} onClose={() => step() === "create" && props.onClose()} />
      </Match>
      <Match when={step() === "unlock"}>
        <Dialog title={text.unlock.title} keepsDraft onClose={props.onClose}>
          <UnlockPanel inDialog />
        </Dialog>
      </Match>
      {/* Starting over shows its new key itself. */}
      <Match when={step() === "save" && ["", "setUp"].includes(keyDialog())}>
        {/* In a conversation another step follows, whose text a toast would cover. */}
        <SaveKeyDialog isQuiet={!keyDialog()} onClose={props.onClose} />
      </Match>
    </Switch>
  );
}
