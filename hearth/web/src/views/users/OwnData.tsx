// The export of the own data, and the deletion of the own account.
import { createEffect, createSignal, type JSX, onCleanup, Show } from "solid-js";
import { deleteAccount, disableAccount, type Export, exportedFile, FAILED, lastExport, requestExport } from "../../actions/users/ownData.ts";
import { addCodeWords } from "../../core/api/refusals.ts";
import { longDate } from "../../core/time/time.ts";
import { normalUsername } from "../../core/users/account.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { ownData } from "../../i18n/ownData.ts";
import { settings } from "../../i18n/settings.ts";
import { hasDrafts } from "../../parts/users/hasDrafts.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { ProofDialog } from "../../parts/users/Proof.tsx";
import { guilds } from "../../store/guilds/guilds.ts";
import { me, myId } from "../../store/users/session.ts";
import { isFuture } from "../../store/time/clock.ts";
import { Button } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { sending } from "../../ui/sending.ts";
import { saveFile } from "../../parts/shell/saveFile.ts";
import { say } from "../../ui/toast.tsx";
import { createResource } from "../../ui/loading/resource.ts";
import styles from "../settings/Settings.module.css";

addCodeWords({ 990005: ownData.deletion.lastOperator });

/** Time between two looks at an export that the server still writes. */
const LOOK_MS = 1500;
/** The server makes one export a day. */
const DAY_MS = 24 * 3_600_000;

export function DataExport(): JSX.Element {
  const text = ownData.export;
  const [last, setLast] = createSignal<Export | null>();
  // A request of the person is newer than a first answer that comes late.
  createResource(() => lastExport().then((found) => setLast((now) => now ?? found)));
  const failed = () => last()?.status === FAILED;
  const waiting = () => !!last() && !last()?.download_url && !failed();
  const mayAsk = () => !waiting() && (!last() || failed() || !isFuture(Date.parse(last()?.created_at ?? "") + DAY_MS));
  createEffect(() => {
    if (!waiting()) return;
    const timer = setInterval(() => lastExport().then(setLast, () => {}), LOOK_MS);
    onCleanup(() => clearInterval(timer));
  });
  const asking = sending(() => requestExport().then(setLast));
  const loading = sending(async () => {
    const name = `${me().username}-${last()?.created_at.slice(0, 10)}.zip`;
    saveFile(await exportedFile(last()?.download_url ?? ""), name);
  });
  const state = () => {
    const now = last();
    if (!now) return "";
    if (now.download_url) return text.ready({ date: longDate(Date.parse(now.expires_at)) });
    return failed() ? text.failed : text.waiting;
  };
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      <p class="soft">{text.intro}</p>
      <Show when={asking.error() || loading.error() || state()}>{(said) => <p role="status">{said()}</p>}</Show>
      <div class={styles.actions}>
        <Show when={last()?.download_url}>
          <Button icon="download" busy={loading.busy()} onClick={() => void loading.send()}>
            {text.download}
          </Button>
        </Show>
        <Show when={last() !== undefined && (mayAsk() || waiting())}>
          <Button busy={asking.busy() || waiting()} onClick={() => void asking.send()}>
            {text.request}
          </Button>
        </Show>
      </div>
    </section>
  );
}

export function DisableAccount(): JSX.Element {
  const open = draftOf("account.disable", () => "");
  return (
    <section class={styles.part}>
      <h2>{ownData.disable}</h2>
      <p class="soft">{ownData.disableIntro}</p>
      <div>
        <Button onClick={() => open.set("open")}>{ownData.disable}</Button>
      </div>
      <Show when={open()}>
        <ProofDialog bad title={ownData.disableQuestion} intro={ownData.disableIntro} action={ownData.disable} run={disableAccount} onClose={open.clear}>
          <Show when={hasDrafts()}>
            <p>{settings.drafts.text}</p>
          </Show>
        </ProofDialog>
      </Show>
    </section>
  );
}

export function Deletion(): JSX.Element {
  const text = ownData.deletion;
  // As a draft, the dialog is open again after a proof at a provider.
  const open = draftOf("account.deletion", () => "");
  const typed = draftOf("account.deletion.name", () => "");
  const owned = () => Object.values(guilds).filter((one) => one.owner_id === myId()).map((one) => one.name);
  const close = () => {
    open.clear();
    typed.clear();
  };
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      <p class="soft">{text.intro}</p>
      <Show when={owned().length}>
        <p>{text.owner({ communities: owned().join(", ") })}</p>
      </Show>
      <div>
        <Button kind="bad" disabled={owned().length > 0} onClick={() => open.set("open")}>
          {text.title}
        </Button>
      </div>
      <Show when={open()}>
        <ProofDialog bad title={text.question} intro={text.warning} action={text.action} waiting={normalUsername(typed()) !== me().username} run={(password) => deleteAccount(password).then(() => say(text.done))} onClose={close}>
          <TextField label={dialogs.confirm.type({ name: me().username })} autocomplete="off" autocapitalize="none" value={typed()} onInput={(event) => typed.set(event.currentTarget.value)} />
        </ProofDialog>
      </Show>
    </section>
  );
}
