// A banner with the problems of the server, one at a time. Only operators with an alert load it.
import { createSignal, For, type JSX, Show } from "solid-js";
import { serverAlerts as words } from "../../i18n/serverAlerts.ts";
import { remembered } from "../../store/shell/kept.ts";
import { type ServerAlert, serverAlerts } from "../../store/console/serverAlerts.ts";
import { session } from "../../store/users/session.ts";
import { IconButton } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { follow } from "../../ui/router.ts";
import { withLocalTimes } from "./localTimes.ts";
import styles from "./ServerAlerts.module.css";
import { takeOverWords } from "./takeOver.ts";
import { BannerSlot } from "../shell/Banners.tsx";

/** The alerts that were put away, by key, each with its content at that time. */
const [hidden, setHidden] = remembered<Record<string, string>>("hiddenAlerts", {});
const [turns, setTurns] = createSignal(0);

const content = (alert: ServerAlert) => `${alert.since} ${alert.text} ${alert.remedy}`;

export default function ServerAlerts(): JSX.Element {
  const open = () => serverAlerts().filter((one) => hidden()[one.key] !== content(one));
  const at = () => turns() % open().length;
  const own = (alert: ServerAlert) => (session.me?.operator ? takeOverWords(alert) : undefined);
  return (
    <Show when={open()[at()]}>
      {(alert) => (
        <BannerSlot kind="warning">
          <section class={styles.banner} aria-label={words.title}>
            <Icon name="warning" size={18} class={styles.icon} />
            <div class={styles.words} role="status" tabindex="0">
              <p class={styles.text} lang={own(alert()) ? undefined : "en"}>
                <Sentences text={own(alert())?.title ?? alert().text} />
              </p>
              <p lang={own(alert()) ? undefined : "en"}>
                <Sentences text={own(alert())?.text ?? alert().remedy} />
              </p>
              <p class={styles.who}>
                <Show when={session.me?.operator}>
                  <a href="/console/overview" onClick={follow}>
                    {words.open}
                  </a>
                  {" · "}
                </Show>
                {words.who}
                {open().length > 1 ? ` · ${words.count({ number: at() + 1, all: open().length })}` : ""}
              </p>
            </div>
            <Show when={open().length > 1}>
              <IconButton icon="chevron" size={18} class={styles.next} label={words.next} data-repeats onClick={() => setTurns(at() + 1)} />
            </Show>
            <IconButton icon="close" size={18} label={words.hide} onClick={() => setHidden({ ...hidden(), [alert().key]: content(alert()) })} />
          </section>
        </BannerSlot>
      )}
    </Show>
  );
}

/** Text with commands between backticks. */
function Sentences(props: { text: string }): JSX.Element {
  return <For each={withLocalTimes(props.text).split(/`([^`]+)`/)}>{(part, index) => (index() % 2 ? <code>{part}</code> : part)}</For>;
}
