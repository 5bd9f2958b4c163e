// Offers files in an installed iPhone app that has no share sheet, because it lacks HTTPS.
import { createEffect, For, type JSX, on, onCleanup } from "solid-js";
import { files } from "../../i18n/files.ts";
import { token } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { renderAbovePage } from "../../ui/renderAbovePage.ts";
import type { SaveItem } from "./SaveDialog.tsx";

/** WebKit opens a window only during a tap, which is over by the time that an export is ready. So each file gets a button. */
function OpenDialog(props: { items: SaveItem[]; onClose: () => void }): JSX.Element {
  // This dialog has a root of its own, so it would offer the files on the login page.
  createEffect(on(token, (current) => current ?? props.onClose(), { defer: true }));
  const buttons = (
    <For each={props.items}>
      {({ source, name }) => {
        const href = typeof source === "string" ? source : URL.createObjectURL(source);
        onCleanup(() => URL.revokeObjectURL(href));
        return (
          <Button wide icon="download" onClick={() => window.open(href, "_blank", "noopener")}>
            <bdi>{name || files.saving.action}</bdi>
          </Button>
        );
      }}
    </For>
  );
  return (
    <Dialog title={props.items.length > 1 ? files.saveAll : files.saving.title} onClose={props.onClose}>
      {buttons}
    </Dialog>
  );
}

export function offerToOpen(items: SaveItem[]): void {
  renderAbovePage((close) => <OpenDialog items={items} onClose={close} />);
}
