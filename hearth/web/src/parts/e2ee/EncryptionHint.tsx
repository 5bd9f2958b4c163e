// Tells each account once that a plain DM is open to the operator, and offers the lock.
import { createEffect, createSignal, type JSX, Show } from "solid-js";
import { changeSettings } from "../../actions/users/settings.ts";
import type { Id } from "../../core/api/types.ts";
import { e2ee as text } from "../../i18n/e2ee.ts";
import { canEncrypt } from "../../store/e2ee/conversations.ts";
import { channels } from "../../store/guilds/channels.ts";
import { pane } from "../../store/shell/place.ts";
import { settings } from "../../store/users/settings.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { narrow } from "../../ui/media.ts";
import { BannerSlot } from "../shell/Banners.tsx";
import { openDialog } from "../shell/dialogs.ts";
import styles from "../shell/hints/Hints.module.css";

/** The hint counts as seen when it appears, and stays until the person answers or leaves the conversation. */
export function EncryptionHint(props: { channelId: Id }): JSX.Element {
  const [state, setState] = createSignal<"new" | "shown" | "answered">("new");
  const isDue = () => (state() === "new" ? !settings.encryption_hint_seen : state() === "shown");

  function Hint(): JSX.Element {
    createEffect(() => {
      // Nobody has seen a hint that a phone's lists cover.
      if (state() !== "new" || (narrow() && pane() !== "none")) return;
      setState("shown");
      queueMicrotask(() => void changeSettings({ encryption_hint_seen: true }).catch(() => {}));
    });
    const encrypt = () => {
      openDialog({ kind: "encryption", channelId: props.channelId });
      setState("answered");
    };
    return (
      <section class={`${styles.hint} ${styles.offer}`} aria-label={text.lock.plain}>
        <p>{text.hint.text}</p>
        <Button kind="quiet" class={styles.yes} onClick={encrypt}>
          {text.encrypt}
        </Button>
        <IconButton icon="close" size={18} label={text.hint.dismiss} onClick={() => setState("answered")} />
      </section>
    );
  }

  return (
    <Show when={isDue() && canEncrypt(channels[props.channelId])}>
      <BannerSlot kind="offer">
        <Hint />
      </BannerSlot>
    </Show>
  );
}
