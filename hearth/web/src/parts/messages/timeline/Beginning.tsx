// The head of a channel, above its first message.
import { type JSX, Match, Show, Switch } from "solid-js";
import { isThread } from "../../../core/threads/threads.ts";
import { type Channel, ChannelType } from "../../../core/api/types.ts";
import { markup } from "../../../i18n/markup.ts";
import { messages } from "../../../i18n/messages.ts";
import { isPost, isVoice, may } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { isDeleted, users } from "../../../store/users/users.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { titleIcon } from "../../guilds/channels/ChannelTree.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { Face, PrivateFace } from "../../users/Face.tsx";
import { Markdown } from "../markup/Markdown.tsx";
import styles from "./Timeline.module.css";

export function Beginning(props: { channel: Channel; name: string }): JSX.Element {
  const words = messages.timeline;
  return (
    <header class={styles.beginning}>
      <Switch
        fallback={
          <>
            <span class={styles.sign}>
              <Icon name={titleIcon(props.channel)} size={32} />
            </span>
            <h2 dir="auto">{words.begins({ name: <bdi>{isVoice(props.channel) ? props.name : `#${props.name}`}</bdi> })}</h2>
            <p class="soft" dir="auto">
              <Show when={props.channel.topic} fallback={isVoice(props.channel) ? markup.voiceChat : words.beginning}>
                {(topic) => <Markdown form="line" text={topic()} guildId={props.channel.guild_id} />}
              </Show>
            </p>
            <Show when={guilds[props.channel.guild_id ?? ""]?.member_count === 1 && may(props.channel, "CREATE_INSTANT_INVITE")}>
              <div class={styles.alone}>
                <p>{words.alone}</p>
                <Button kind="primary" icon="mail" onClick={() => openDialog({ kind: "invite", channelId: props.channel.id })}>
                  {words.invite}
                </Button>
              </div>
            </Show>
          </>
        }
      >
        <Match when={isPost(props.channel)}>
          <h2 dir="auto">{props.name}</h2>
        </Match>
        <Match when={isThread(props.channel)}>
          <span class={styles.sign}>
            <Icon name="thread" size={32} />
          </span>
          <h2 dir="auto">{props.name}</h2>
        </Match>
        <Match when={props.channel.type === ChannelType.DM}>
          <Face id={props.channel.recipient_ids?.[0] ?? "0"} size={64} />
          <h2 dir="auto">{props.name}</h2>
          <Show when={!isDeleted(users[props.channel.recipient_ids?.[0] ?? ""])}>
            <p class="soft">{words.direct({ name: <bdi>{props.name}</bdi> })}</p>
          </Show>
        </Match>
        <Match when={props.channel.type === ChannelType.GROUP_DM}>
          <PrivateFace channel={props.channel} size={64} />
          <h2 dir="auto">{props.name}</h2>
          <p class="soft">{words.group}</p>
        </Match>
      </Switch>
    </header>
  );
}
