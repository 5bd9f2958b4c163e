// Shows the open dialog about the DM key. It outlasts the panel or banner that opened it.
import { type JSX, Match, Switch } from "solid-js";
import { createKey, republishKey } from "../../actions/e2ee/ownKey.ts";
import { dmKeys as text } from "../../i18n/dmKeys.ts";
import { session } from "../../store/users/session.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import { say } from "../../ui/toast.tsx";
import { ProofDialog } from "../users/Proof.tsx";
import { closeKeyDialog, keyDialog, openKeyDialog } from "./keyDialog.ts";
import { SaveKeyDialog } from "./SaveKey.tsx";
import { SetUpDialog } from "./SetUp.tsx";
import { KeyForm } from "./Unlock.tsx";

function NewKeyDialog(props: { kind: "replace" | "startOver" }): JSX.Element {
  const { kind } = props;
  // The person agrees to replace this card, and not one that arrives later.
  const replaces = session.me?.dm_card ?? null;
  const run = (password: string) => createKey(replaces, password).then(() => openKeyDialog("save"));
  return <ProofDialog bad {...text[kind]} run={run} onClose={() => keyDialog() === kind && closeKeyDialog()} />;
}

export default function KeyDialogs(): JSX.Element {
  const finishOlder = () => {
    say(text.older.done);
    closeKeyDialog();
  };
  return (
    <Switch>
      <Match when={keyDialog() === "setUp"}>
        <SetUpDialog onDone={closeKeyDialog} onClose={closeKeyDialog} />
      </Match>
      <Match when={keyDialog() === "save"}>
        <SaveKeyDialog onDone={closeKeyDialog} onClose={closeKeyDialog} />
      </Match>
      <Match when={keyDialog() === "older"}>
        <Dialog title={text.older.action} keepsDraft onClose={closeKeyDialog}>
          <KeyForm onAccepted={finishOlder} />
        </Dialog>
      </Match>
      <Match when={keyDialog() === "replace"}>
        <NewKeyDialog kind="replace" />
      </Match>
      <Match when={keyDialog() === "startOver"}>
        <NewKeyDialog kind="startOver" />
      </Match>
      <Match when={keyDialog() === "republish"}>
        <ProofDialog {...text.republish} run={republishKey} onClose={closeKeyDialog} />
      </Match>
    </Switch>
  );
}
