// Shows this device's DM key, and asks for it back until the person has a copy.
import { createSignal, type JSX, Show } from "solid-js";
import { confirmSaved } from "../../actions/e2ee/ownKey.ts";
import { dmKeys } from "../../i18n/dmKeys.ts";
import { keyState } from "../../store/e2ee/keys.ts";
import { me } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { saveFile } from "../shell/saveFile.ts";
import { RecoveryKey } from "../users/RecoveryKey.tsx";
import { KeyField } from "./KeyField.tsx";

const text = dmKeys.save;

export function SaveKeyDialog(props: { isQuiet?: boolean; onDone?: () => void; onClose: () => void }): JSX.Element {
  const { isQuiet, onDone } = props;
  const [error, setError] = createSignal("");
  const download = () => {
    const file = new Blob([`${keyState().dmKey}\n`], { type: "text/plain" });
    saveFile(file, `dm-key-${me().username}.txt`);
  };
  const check = async (typed: string) => {
    if (!(await confirmSaved(typed))) return setError(text.wrong);
    if (!isQuiet) say(text.done);
    onDone?.();
  };
  return (
    <Dialog title={text.title} intro={text.intro} keepsDraft onClose={props.onClose}>
      <RecoveryKey value={keyState().dmKey ?? ""}>
        {/* A focused field would open a phone's keyboard over the key. */}
        <Button icon="download" autofocus onClick={download}>
          {text.download}
        </Button>
      </RecoveryKey>
      <Show when={!keyState().isSaved}>
        <KeyField label={text.paste} error={error()} onKey={(typed) => void attempt(() => check(typed))} />
      </Show>
    </Dialog>
  );
}
