// The ways to get the account's current DM key onto this device.
import { createSignal, For, type JSX, Match, Show, Switch } from "solid-js";
import { enterKey, listPasskeyCopies, unlockByPasskey } from "../../actions/e2ee/ownKey.ts";
import { common } from "../../i18n/common.ts";
import { dmKeys } from "../../i18n/dmKeys.ts";
import { securityEvents } from "../../i18n/securityEvents.ts";
import { hasKeys, keyStatus } from "../../store/e2ee/keys.ts";
import { Button } from "../../ui/Button.tsx";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { sending } from "../../ui/sending.ts";
import { attempt } from "../../ui/toast.tsx";
import { beginSecuring } from "../users/securing.ts";
import { closeKeyDialog, openKeyDialog } from "./keyDialog.ts";
import { KeyField } from "./KeyField.tsx";
import styles from "./Unlock.module.css";

const text = dmKeys.unlock;

export function KeyForm(props: { note?: string; onAccepted: () => void }): JSX.Element {
  const { onAccepted } = props;
  let typed = "";
  const { error, send } = sending(() => enterKey(typed).then(onAccepted));
  const submit = (key: string) => {
    typed = key;
    void send();
  };
  return <KeyField label={dmKeys.title} error={error() || (props.note ?? "")} onKey={submit} />;
}

function EnterKey(): JSX.Element {
  const [note, setNote] = createSignal("");
  const [copies, setCopies] = createSignal<Awaited<ReturnType<typeof listPasskeyCopies>>>([]);
  createBackgroundResource(() => listPasskeyCopies().then(setCopies));
  const secure = () => {
    closeKeyDialog();
    beginSecuring();
  };
  return (
    <>
      <p>{keyStatus() === "outdated" ? text.outdated : text.locked}</p>
      {/* The current key ends this panel, so the note remains only after an older one. */}
      <KeyForm note={note()} onAccepted={() => setNote(text.older)} />
      <For each={copies()}>
        {({ passkey, copy }) => (
          <Show when={copy}>
            {(data) => (
              <Button icon="key" onClick={() => void attempt(() => unlockByPasskey(passkey, data()))}>
                {text.passkey({ name: passkey.name })}
              </Button>
            )}
          </Show>
        )}
      </For>
      {/* A logout would erase an older key, whose history the new one may lack. */}
      <Show when={keyStatus() === "locked"}>
        <p class="soft small">{text.otherDevice}</p>
      </Show>
      <div class={styles.actions}>
        <Show when={keyStatus() === "outdated"}>
          <Button onClick={secure}>{securityEvents.banner.notMe}</Button>
        </Show>
        <Button kind="quiet" onClick={() => openKeyDialog("startOver")}>
          {dmKeys.startOver.lost}
        </Button>
      </div>
    </>
  );
}

export function UnlockPanel(props: { inDialog?: boolean }): JSX.Element {
  return (
    <section class={styles.panel} classList={{ [styles.alone as string]: !props.inDialog }} aria-label={text.title}>
      <Show when={!props.inDialog}>
        <h2>{text.title}</h2>
      </Show>
      {/* Without the server's answer, nothing is known about the key. */}
      <Switch fallback={<p role="status">{common.loading}</p>}>
        {/* A restore can leave a member of an encrypted conversation without a card. */}
        <Match when={!hasKeys()}>
          <Button kind="primary" onClick={() => openKeyDialog("setUp")}>
            {dmKeys.setUp.action}
          </Button>
        </Match>
        <Match when={keyStatus() === "locked" || keyStatus() === "outdated"}>
          <EnterKey />
        </Match>
        <Match when={keyStatus() === "unpublished"}>
          <p>{text.unpublished}</p>
          <Button kind="primary" onClick={() => openKeyDialog("republish")}>
            {dmKeys.republish.action}
          </Button>
        </Match>
      </Switch>
    </section>
  );
}
