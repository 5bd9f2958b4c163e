// The section of the settings about the person's DM key.
import { createSignal, For, type JSX, Show } from "solid-js";
import { listPasskeyCopies, ownSafetyCode, storeInPasskey } from "../../actions/e2ee/ownKey.ts";
import { dmKeys as text } from "../../i18n/dmKeys.ts";
import { openKeyDialog } from "../../parts/e2ee/keyDialog.ts";
import { hasKeys, keyState, keyStatus } from "../../store/e2ee/keys.ts";
import { serverConfig } from "../../store/shell/serverConfig.ts";
import type { Passkey } from "../../store/users/waysIn.ts";
import { Button } from "../../ui/Button.tsx";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { attempt, say } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";

function ReadyKey(props: { dmKey: string }): JSX.Element {
  const [safetyCode, setSafetyCode] = createSignal("");
  const [passkeys, setPasskeys] = createSignal<Passkey[]>([]);
  createBackgroundResource(() => ownSafetyCode(props.dmKey).then(setSafetyCode));
  const [, { refetch }] = createBackgroundResource(async () => {
    const copies = await listPasskeyCopies();
    setPasskeys(copies.filter(({ copy }) => !copy).map(({ passkey }) => passkey));
  });
  const store = async (passkey: Passkey) => {
    await storeInPasskey(passkey);
    say(text.passkey.done);
    await refetch();
  };
  return (
    <>
      <p>{text.safetyCode({ code: safetyCode() })}</p>
      <div class={styles.actions}>
        <Button onClick={() => openKeyDialog("save")}>{keyState().isSaved ? text.save.show : text.save.action}</Button>
        {/* A passkey can vanish with its device, so it must never hold the only copy. */}
        <For each={keyState().isSaved ? passkeys() : []}>
          {(passkey) => (
            <Button onClick={() => void attempt(() => store(passkey))}>{text.passkey.store({ name: passkey.name })}</Button>
          )}
        </For>
        <Button onClick={() => openKeyDialog("older")}>{text.older.action}</Button>
        <Button onClick={() => openKeyDialog("replace")}>{text.replace.action}</Button>
      </div>
    </>
  );
}

export function DmKey(): JSX.Element {
  const SetUp = () => (
    <div>
      <Button onClick={() => openKeyDialog("setUp")}>{hasKeys() ? text.unlock.action : text.setUp.action}</Button>
    </div>
  );
  return (
    <Show when={hasKeys() || serverConfig().encrypted_dms}>
      <h2>{text.title}</h2>
      <p class="soft">{text.intro}</p>
      <Show when={keyStatus() === "ready" && keyState().dmKey} keyed fallback={<SetUp />}>
        {(dmKey) => <ReadyKey dmKey={dmKey} />}
      </Show>
    </Show>
  );
}
