// The bar below the channel list: own name and status, microphone, headphones and settings.
import { createSignal, type JSX, Show } from "solid-js";
import { type OwnStatus, setCustomStatus, setStatus } from "../../actions/users/presence.ts";
import { people } from "../../i18n/people.ts";
import { profile } from "../../i18n/profile.ts";
import { shell } from "../../i18n/shell.ts";
import { me, myId, seemsConnected, session } from "../../store/users/session.ts";
import { settings } from "../../store/users/settings.ts";
import { userName } from "../../store/users/users.ts";
import { waysIn } from "../../store/users/waysIn.ts";
import { StatusSign } from "../../ui/Avatar.tsx";
import { IconButton } from "../../ui/Button.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { navigate } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { AudioButton } from "../voice/AudioButton.tsx";
import { headphonesControl, microphoneControl } from "../voice/audioControls.ts";
import { createCallMenu } from "../voice/menuTrigger.tsx";
import { addDevice } from "./addDevice.ts";
import { CustomStatus } from "./CustomStatus.tsx";
import { openDialog } from "../shell/dialogs.ts";
import { Face } from "./Face.tsx";
import { copyIdItem } from "../shell/copyId.ts";
import styles from "./SelfBar.module.css";

const text = shell.status;

const STATUSES: OwnStatus[] = ["online", "idle", "dnd", "invisible"];

const now = () => settings.status;

export const customStatusItem = (): MenuItem => ({ text: settings.custom_status ? people.status.change : people.status.set, icon: "smile", apart: true, run: () => openDialog({ kind: "status" }) });

export const statusItems = (): MenuItem[] => [
  ...STATUSES.map((status) => ({ text: text[status], get sign() { return <StatusSign class={styles.sign} status={status === "invisible" ? "offline" : status} />; }, checked: now() === status, run: () => void attempt(() => setStatus(status)) })),
  customStatusItem(),
  ...(settings.custom_status ? [{ text: people.status.remove, icon: "close" as const, run: () => void attempt(() => setCustomStatus(null)) }] : []),
];

export const accountItems = (): MenuItem[] => [
  { text: profile.edit, icon: "pencil" as const, apart: true, run: () => navigate("/settings/profile") },
  { text: shell.addDevice, icon: "mobile" as const, hidden: waysIn()?.ssoOnly, run: addDevice },
  { text: shell.settings, icon: "gear" as const, run: () => navigate("/settings") },
  ...(me().operator ? [{ text: shell.console, icon: "shield" as const, run: () => navigate("/console") }] : []),
  copyIdItem("user", myId()),
];

export function SelfBar(): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const inputMenu = createCallMenu("inputs");
  const outputMenu = createCallMenu("outputs");
  return (
    <section class={styles.bar} aria-label={text.you}>
      <button
        type="button"
        class={styles.self}
        aria-haspopup="menu"
        aria-expanded={menu() !== null}
        onClick={(event) => setMenu(below(event.currentTarget))}
      >
        <Face id={myId()} size={32} status={seemsConnected()} />
        <span class={styles.names}>
          <span class={`cut ${styles.name}`}>{userName(me())}</span>
          <Show when={seemsConnected()} fallback={<span class="cut soft">{session.connection === "connecting" ? text.connecting : text.offline}</span>}>
            <CustomStatus id={myId()} otherwise={text[now()]} />
          </Show>
        </span>
      </button>
      <AudioButton {...inputMenu.handlers} control={microphoneControl()} tip="above" />
      <AudioButton {...outputMenu.handlers} control={headphonesControl()} tip="above" />
      <IconButton icon="gear" label={shell.settings} tip="above" onClick={() => navigate("/settings")} />
      <Show when={menu()}>{(at) => <Menu label={text.own} at={at()} items={[...statusItems(), ...accountItems()]} onClose={() => setMenu(null)} />}</Show>
      <inputMenu.Host />
      <outputMenu.Host />
    </section>
  );
}
