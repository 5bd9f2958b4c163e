// Shows the open dialog. A confirmation appears at once, and the other dialogs load with the first of them.
import { type JSX, Show, Suspense } from "solid-js";
import { whenSettled } from "../../store/shell/settled.ts";
import { lazy } from "../../ui/loading/lazy.ts";
import { doomed, setDoomed } from "../messages/messageMenu.ts";
import { dialog, question } from "./dialogs.ts";
import { lazyForm } from "./lazyForm.ts";

const Confirm = lazy(() => import("./Confirm.tsx"));
const DeleteMessage = lazy(() => import("../messages/DeleteMessage.tsx"));
const Dialogs = lazyForm(() => import("./Dialogs.tsx"));

export function DialogHost(): JSX.Element {
  whenSettled(() => Promise.all([Confirm.preload(), DeleteMessage.preload()]));
  return (
    <>
      <Suspense>
        <Show when={dialog()}>
          <Dialogs />
        </Show>
        <Show when={!dialog() && doomed()}>
          {(message) => <DeleteMessage message={message()} onClose={() => setDoomed(null)} />}
        </Show>
      </Suspense>
      <Suspense>
        <Show when={question()} keyed>
          {(asked) => <Confirm question={asked} />}
        </Show>
      </Suspense>
    </>
  );
}
