// The welcome: a picture, a greeting, and the channels where a newcomer can begin.
import { For, type JSX, Show } from "solid-js";
import type { Guild, Id } from "../../../core/api/types.ts";
import type { Signpost, Welcome } from "../../../core/community/welcome.ts";
import { newcomers as text } from "../../../i18n/newcomers.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { Markdown } from "../../messages/markup/Markdown.tsx";
import { Sign } from "./pieces.tsx";
import styles from "./Welcome.module.css";

export const headerUrl = (guild: Guild | undefined): string | undefined =>
  guild?.home_header ? `/cdn/home-headers/${guild.id}/${guild.home_header}.webp?size=1024` : undefined;

/** `suggested` are the channels of the member's answers in the onboarding. */
export function GuideDialog(props: { guildId: Id; welcome: Welcome; suggested: Id[]; onOpen: (channelId: Id) => void; onClose: () => void }): JSX.Element {
  const Group = (own: { title: string; signs: Signpost[] }) => {
    const shown = () => own.signs.filter((one) => channels[one.channel_id]);
    return (
      <Show when={shown().length}>
        <section class={styles.group}>
          <h3>{own.title}</h3>
          <div class={styles.cards}>
            <For each={shown()}>
              {(one) => {
                const name = () => `#${channelName(channels[one.channel_id]!)}`;
                return (
                  <button type="button" class={styles.card} onClick={() => props.onOpen(one.channel_id)}>
                    <Sign emoji={one.emoji} fallback={<Icon name={one.action_type ? "chat" : "compass"} size={22} />} />
                    <span>
                      <b>{one.title ? <Markdown form="inline" linked text={one.title} guildId={props.guildId} /> : name()}</b>
                      <Markdown form="preview" class="soft small" text={[one.title && name(), one.description].filter(Boolean).join(" · ")} guildId={props.guildId} />
                    </span>
                  </button>
                );
              }}
            </For>
          </div>
        </section>
      </Show>
    );
  };
  return (
    <Dialog
      wide
      title={text.guide.title({ community: guilds[props.guildId]?.name ?? "" })}
      intro={props.welcome.screenOn && props.welcome.description && <Markdown form="inline" text={props.welcome.description} guildId={props.guildId} />}
      onClose={props.onClose}
      actions={
        <Button kind="primary" onClick={props.onClose}>
          {text.guide.close}
        </Button>
      }
    >
      <div class={styles.stack}>
        <Show when={props.welcome.guideOn}>
          <Show when={headerUrl(guilds[props.guildId])}>{(url) => <img class={styles.header} src={url()} alt="" />}</Show>
          <Show when={props.welcome.greeting}>
            <Markdown class={styles.words} text={props.welcome.greeting} guildId={props.guildId} />
          </Show>
        </Show>
        <Group title={text.guide.begin} signs={[...(props.welcome.screenOn ? props.welcome.channels : []), ...(props.welcome.guideOn ? props.welcome.steps : [])]} />
        <Group title={text.guide.forYou} signs={props.suggested.map((channel_id) => ({ channel_id, title: "" }))} />
        <Group title={text.guide.read} signs={props.welcome.guideOn ? props.welcome.resources : []} />
      </div>
    </Dialog>
  );
}
