// A banner about a DM key that isn't saved yet, that an intruder may know, or that another device has replaced.
import { createSignal, type JSX, Match, Switch } from "solid-js";
import { common } from "../../i18n/common.ts";
import { dmKeys as text } from "../../i18n/dmKeys.ts";
import { securityEvents } from "../../i18n/securityEvents.ts";
import { keyState, keyStatus } from "../../store/e2ee/keys.ts";
import { me } from "../../store/users/session.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { BannerSlot } from "../shell/Banners.tsx";
import { beginSecuring, securing } from "../users/securing.ts";
import styles from "../users/SecurityAlert.module.css";
import { type KeyDialogKind, openKeyDialog, replacingDialog } from "./keyDialog.ts";

/** The banner returns with the next page load, or for another key or status. */
const [dismissed, setDismissed] = createSignal("");
const subject = () => `${keyStatus()} ${keyState().dmKey} ${keyState().exposedCard}`;

const isExposed = () => Boolean(me().dm_card) && keyState().exposedCard === me().dm_card && !securing();

interface Props {
  kind: "security" | "task";
  message: string;
  action: string;
  opens?: KeyDialogKind;
  children?: JSX.Element;
}

function Banner(props: Props): JSX.Element {
  return (
    <BannerSlot kind={props.kind}>
      <section class={styles.banner} aria-label={text.title}>
        <p role="status">{props.message}</p>
        <Button kind="quiet" onClick={() => openKeyDialog(props.opens ?? "setUp")}>
          {props.action}
        </Button>
        {props.children}
        <IconButton icon="close" size={18} label={common.dismiss} onClick={() => setDismissed(subject())} />
      </section>
    </BannerSlot>
  );
}

export default function KeyBanner(): JSX.Element {
  return (
    <Switch>
      <Match when={dismissed() === subject()}>{null}</Match>
      <Match when={isExposed()}>
        <Banner kind="security" message={text.replace.exposed} action={text.replace.action} opens={replacingDialog()} />
      </Match>
      <Match when={keyStatus() === "outdated"}>
        <Banner kind="security" message={text.unlock.outdated} action={text.unlock.enterNew}>
          <Button kind="quiet" onClick={beginSecuring}>
            {securityEvents.banner.notMe}
          </Button>
        </Banner>
      </Match>
      <Match when={keyStatus() === "ready" && !keyState().isSaved}>
        <Banner kind="task" message={text.save.reminder} action={text.save.action} />
      </Match>
    </Switch>
  );
}
