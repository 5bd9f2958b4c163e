// Devices that are logged in to the own account. Logging one out takes the password or a proof.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { createBackgroundResource, createResource } from "../../ui/loading/resource.ts";
import { listRemotes, removeRemote } from "../../actions/voice/remotes/manage.ts";
import { endSessions, listSessions, registration } from "../../actions/users/session.ts";
import type { AuthSession } from "../../core/api/types.ts";
import { ago, stamp } from "../../core/time/time.ts";
import { dmKeys } from "../../i18n/dmKeys.ts";
import { remotes as remoteText } from "../../i18n/remotes.ts";
import { settings } from "../../i18n/settings.ts";
import { shell } from "../../i18n/shell.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { addingDevice as adding } from "../../parts/users/addDevice.ts";
import { deviceName } from "../../parts/users/deviceName.ts";
import { ProofDialog } from "../../parts/users/Proof.tsx";
import { hasKeys, keyStatus } from "../../store/e2ee/keys.ts";
import { newestEventId } from "../../store/users/securityAlerts.ts";
import { session } from "../../store/users/session.ts";
import { now, today } from "../../store/time/clock.ts";
import { Button } from "../../ui/Button.tsx";
import { deviceIcon, Icon } from "../../ui/Icon.tsx";
import { Rows } from "../../ui/Rows.tsx";
import { RemoteList } from "../voice/remotes/RemoteList.tsx";
import { AddDevice } from "./AddDevice.tsx";
import { History } from "./security/History.tsx";
import { SecureAccount } from "./security/SecureAccount.tsx";
import styles from "../settings/Settings.module.css";

const text = settings.devices;

/** The time of the login tells devices of the same kind apart. */
function describe(device: AuthSession): string {
  const used = text.used({ when: ago(Date.parse(device.approx_last_used_time), now()) });
  const since = text.since({ when: stamp(Date.parse(device.logged_in_at), today()) });
  return `${used} · ${since}`;
}

export function Devices(): JSX.Element {
  const [list, { refetch }] = createResource(() => `${session.authSessionHash} ${newestEventId()}`, listSessions);
  const [remotes, { refetch: refetchRemotes }] = createResource(listRemotes, { initialValue: [] });
  // A draft survives a proof at a provider.
  const chosen = draftOf("devices.ending", () => "");
  onCleanup(chosen.clear);
  onCleanup(adding.clear);
  const [isSsoOnly, setSsoOnly] = createSignal(false);
  createBackgroundResource(() => registration().then((server) => setSsoOnly(Boolean(server.sso_only))));
  const others = () => (list.latest ?? []).filter((one) => one.id_hash !== session.authSessionHash);
  const ending = () => others().filter((one) => chosen().split(" ").includes(one.id_hash));
  const ask = (devices: AuthSession[]) => chosen.set(devices.map((one) => one.id_hash).join(" "));
  const only = () => (ending().length === 1 ? ending()[0] : undefined);
  const question = (one = only()) => (one ? text.question({ device: deviceName(one.client_info) }) : text.questionAll({ count: ending().length }));
  const details = (one = only()) => (one ? describe(one) : text.staysLoggedIn);
  /** Logging out all devices at once could erase the last copy of the key. */
  const erasesDmKey = () => hasKeys() && only() !== undefined;
  const end = async (password: string) => {
    const hashes = ending().map((one) => one.id_hash);
    await endSessions(hashes, password, { erasesDmKey: erasesDmKey() });
    // "All other devices" includes this browser's remotes. The rest end with their logins.
    if (hashes.length > 1) await Promise.all((await listRemotes()).map((remote) => removeRemote(remote.id)));
    void refetch();
    void refetchRemotes();
  };
  return (
    <div class={styles.section}>
      <h1>{settings.tabs.sessions}</h1>
      <p class="soft">{text.advice}</p>
      <Rows found={list} nothing="">
        {(one) => (
          <>
            <Icon name={deviceIcon(one.client_info.os ?? "")} size={24} />
            <span class="grow">
              <b>{deviceName(one.client_info)}</b>
              <span class="soft small">{one.id_hash === session.authSessionHash ? text.current : describe(one)}</span>
            </span>
            <Show when={one.id_hash !== session.authSessionHash}>
              <Button kind="quiet" onClick={() => ask([one])}>
                {text.logOut}
              </Button>
            </Show>
          </>
        )}
      </Rows>
      <div class={styles.actions}>
        <Show when={!isSsoOnly()}>
          <Button icon="mobile" onClick={() => adding.set("open")}>
            {shell.addDevice}
          </Button>
        </Show>
        <Show when={others().length > 1}>
          <Button onClick={() => ask(others())}>{text.logOutAll}</Button>
        </Show>
      </div>
      <Show when={ending().length}>
        <ProofDialog bad title={question()} intro={details()} action={text.logOut} run={end} onClose={chosen.clear}>
          <Show when={erasesDmKey()}>
            <p>{keyStatus() === "ready" ? dmKeys.deviceLogout : dmKeys.lastCopy}</p>
          </Show>
        </ProofDialog>
      </Show>
      <Show when={adding() && !isSsoOnly()}>
        <AddDevice onClose={() => (adding.clear(), void refetch())} />
      </Show>
      <Show when={remotes.error || remotes.latest.length}>
        <h2>{remoteText.list}</h2>
        <RemoteList found={remotes} onChange={() => void refetchRemotes()} />
      </Show>
      <SecureAccount />
      <History />
    </div>
  );
}
