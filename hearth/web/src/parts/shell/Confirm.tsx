// The question before something is deleted or left. "Cancel" has the focus, so a second Enter deletes nothing.
import { createSignal, type JSX, Show } from "solid-js";
import { dialogs as text } from "../../i18n/dialogs.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog, DismissButton } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";
import { dropQuestion, type Question } from "./dialogs.ts";

export default function Confirm(props: { question: Question }): JSX.Element {
  const [typed, setTyped] = createSignal("");
  const [busy, setBusy] = createSignal(false);
  const run = async () => {
    setBusy(true);
    if (await attempt(props.question.run)) dropQuestion();
    setBusy(false);
  };
  return (
    <Dialog
      title={props.question.title}
      intro={props.question.text}
      onClose={dropQuestion}
      onSubmit={() => void run()}
      actions={
        <>
          <DismissButton autofocus={!props.question.typed} onClick={dropQuestion}>
            {props.question.cancel ?? text.cancel}
          </DismissButton>
          <Button type="submit" kind={props.question.harmless ? "primary" : "bad"} busy={busy()} disabled={props.question.typed !== undefined && typed().trim() !== props.question.typed.trim()}>
            {props.question.action}
          </Button>
        </>
      }
    >
      {props.question.details?.()}
      <Show when={props.question.typed}>
        {(name) => <TextField label={text.confirm.type({ name: name() })} autocomplete="off" value={typed()} onInput={(event) => setTyped(event.currentTarget.value)} />}
      </Show>
    </Dialog>
  );
}
