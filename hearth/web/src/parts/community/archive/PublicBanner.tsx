// Tells writers that a channel is on the web, and lets them opt out.
import { createSignal, type JSX, Show } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { archive as text } from "../../../i18n/archive.ts";
import { signedName } from "../../../store/guilds/channels.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Archive.module.css";
import { ConsentField, createConsents } from "./Consent.tsx";

export default function PublicBanner(props: { channel: Channel }): JSX.Element {
  const consents = createConsents();
  const consent = () => consents().find((item) => item.guild_id === props.channel.guild_id);
  const [isOpen, setOpen] = createSignal(false);
  const link = () => (
    <a href={`/archive/${props.channel.id}`} target="_blank" rel="noopener">
      <bdi>{signedName(props.channel)}</bdi>
    </a>
  );
  return (
    // The composer would keep the focus, and so prevent the list from opening.
    <div role="note" onMouseDown={(event) => event.stopPropagation()}>
      <div class={`soft small ${styles.row}`}>
        <Icon name="globe" size={16} />
        <span class="grow">{(consent()?.choice === "none" ? text.optedOut : text.notice)({ channel: link() })}</span>
        <Button kind="quiet" aria-expanded={isOpen()} onClick={() => setOpen(!isOpen())}>
          {text.change}
        </Button>
      </div>
      <Show when={isOpen() && consent()}>
        {(current) => (
          <div class={styles.choice}>
            <ConsentField label={text.choice} consent={current()} />
            <p class="soft small">{text.choiceHint}</p>
          </div>
        )}
      </Show>
    </div>
  );
}
