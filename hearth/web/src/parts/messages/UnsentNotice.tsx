// Points to a message that failed in a channel that isn't on screen, even one that the person has lost.
import { createEffect, type JSX, Show } from "solid-js";
import { messages as words } from "../../i18n/messages.ts";
import { channels } from "../../store/guilds/channels.ts";
import { amend, outbox } from "../../store/messages/outbox.ts";
import { Button } from "../../ui/Button.tsx";
import { navigate } from "../../ui/router.ts";
import { BannerSlot } from "../shell/Banners.tsx";
import { isInView } from "../shell/pages.ts";
import styles from "../shell/hints/Hints.module.css";

const unnoticed = () => outbox.filter((message) => message.failed && !message.isNoticed);

function show(channelId: string): void {
  navigate(`/channels/${channels[channelId]?.guild_id ?? "@me"}/${channelId}`);
  markNoticed(channelId);
}

function markNoticed(channelId: string): void {
  for (const message of unnoticed()) {
    if (message.channel_id === channelId) amend(message.nonce, { isNoticed: true });
  }
}

export function UnsentNotice(): JSX.Element {
  createEffect(() => {
    for (const { channel_id } of unnoticed()) {
      if (isInView(channel_id)) markNoticed(channel_id);
    }
  });
  return (
    <Show when={unnoticed()[0]}>
      {(message) => (
        <BannerSlot kind="warning">
          <section class={styles.hint} aria-label={words.pending.elsewhere}>
            <p role="status">{words.pending.elsewhere}</p>
            <Button kind="quiet" class={styles.yes} onClick={() => show(message().channel_id)}>
              {words.pending.show}
            </Button>
          </section>
        </BannerSlot>
      )}
    </Show>
  );
}
