// Shows a text that the browser has refused to copy, for another tap or for copying by hand.
import { common } from "../i18n/common.ts";
import { Button } from "./Button.tsx";
import { Dialog } from "./Dialog.tsx";
import { TextArea } from "./Field.tsx";
import { renderAbovePage } from "./renderAbovePage.ts";

/** `retry` returns whether it has copied the text. */
export function openCopyDialog(text: string, retry: () => Promise<boolean>): void {
  renderAbovePage((close) => (
    <Dialog
      title={common.copyFailed}
      onClose={close}
      onSubmit={() => void retry().then((isCopied) => isCopied && close())}
      actions={
        <Button type="submit" kind="primary" icon="copy">
          {common.copy}
        </Button>
      }
    >
      <TextArea label={common.copyByHand} readOnly value={text} onFocus={(event) => event.currentTarget.select()} />
    </Dialog>
  ));
}
