// One quiet line under the header: load the newer client, install the app, or turn on notifications.
import { createSignal, type JSX, Match, Show, Switch } from "solid-js";
import { obstacle, turnOn } from "../../../actions/notifications/push.ts";
import { app as text } from "../../../i18n/app.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { place } from "../../../store/shell/place.ts";
import { settings } from "../../../store/users/settings.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { install } from "../../../ui/install.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { UnsentNotice } from "../../messages/UnsentNotice.tsx";
import { CaseNotices } from "../../moderation/reports/Notices.tsx";
import { offersNewer, reload } from "../update.ts";
import styles from "./Hints.module.css";
import { byHand, currentHint, endHint } from "./hints.ts";
import { BannerSlot } from "../Banners.tsx";
import { Offer } from "./Offer.tsx";
import { FirstSteps } from "./FirstSteps.tsx";

export default function Hints(): JSX.Element {
  /** The community on screen, if it is new and the person still manages it. */
  const young = () => {
    const id = place().guild ?? "";
    return settings.guild_checklists.includes(id) && mayIn(id, "MANAGE_GUILD") ? guilds[id] : undefined;
  };
  return (
    <>
      <Hint />
      <UnsentNotice />
      <CaseNotices />
      <Show when={young()} keyed>
        {(guild) => (
          <FirstSteps guild={guild} />
        )}
      </Show>
    </>
  );
}

function Hint(): JSX.Element {
  const [busy, setBusy] = createSignal(false);
  // Asking for the permission blocks on the browser's process, and the offer is rendered with each visit to its channel.
  const needsApp = obstacle() === "home";
  const notify = async () => {
    setBusy(true);
    if (await attempt(turnOn)) say(text.notify.done);
    setBusy(false);
    endHint("notify");
  };
  return (
    <Switch>
      <Match when={offersNewer()}>
        <BannerSlot kind="update">
          <section class={styles.hint} aria-label={text.update.done}>
            <p role="status">{text.update.done}</p>
            <Button kind="quiet" class={styles.yes} onClick={reload}>
              {text.update.reload}
            </Button>
          </section>
        </BannerSlot>
      </Match>
      <Match when={currentHint() === "notify"}>
        <Offer>
          <section class={styles.hint} aria-label={text.notify.offer}>
            <Show when={!needsApp} fallback={<p>{text.notify.home({ share: <Icon name="share" size={16} class={styles.icon} /> })}</p>}>
              <p>{text.notify.offer}</p>
              <Button kind="quiet" busy={busy()} class={styles.yes} onClick={() => void notify()}>
                {text.notify.on}
              </Button>
            </Show>
            <Button kind="quiet" onClick={() => endHint("notify")}>
              {text.notify.off}
            </Button>
          </section>
        </Offer>
      </Match>
      <Match when={currentHint() === "install"}>
        <Offer>
          <section class={styles.hint} aria-label={text.install.title}>
            {byHand ? (
              <p>{text.install.apple({ share: <Icon name="share" size={16} class={styles.icon} /> })}</p>
            ) : (
              <>
                <p>{text.install.offer}</p>
                <Button kind="quiet" class={styles.yes} onClick={() => void install().then(() => endHint("install"))}>
                  {text.install.action}
                </Button>
              </>
            )}
            <IconButton icon="close" size={18} label={text.install.dismiss} onClick={() => endHint("install")} />
          </section>
        </Offer>
      </Match>
    </Switch>
  );
}
