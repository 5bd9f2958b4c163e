// Parts that the list and the dialogs of webhooks share.
import { createSignal, type JSX, Show } from "solid-js";
import { avatarUrl } from "../../core/api/cdn.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { ago } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { addressOf, hasAddress, isFollower, type Sender, type Webhook } from "../../core/webhooks/webhooks.ts";
import { common } from "../../i18n/common.ts";
import { copies } from "../../i18n/copies.ts";
import { webhooks as text } from "../../i18n/webhooks.ts";
import { channelName, channels, isVoice } from "../../store/guilds/channels.ts";
import { authorName } from "../../store/guilds/guilds.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { Choice, TextField } from "../../ui/Field.tsx";
import styles from "./webhooks.module.css";

/** Return the name of a channel as people write it. */
export function placeOf(channelId: Id): string {
  const channel = channels[channelId];
  return channel ? `${isVoice(channel) ? "" : "#"}${channelName(channel)}` : "";
}

export const creatorOf = (webhook: Webhook): string => (webhook.user ? authorName(webhook.guild_id, webhook.user) : "");

function sourceOf({ source_guild: guild, source_channel: channel }: Webhook): string {
  return guild && channel ? copies.following.source({ channel: `#${channel.name}`, community: guild.name }) : copies.following.paused;
}

/** The picture and the name of a webhook, with its channel, its creator and its last use. */
export function Summary(props: { webhook: Webhook; withChannel: boolean }): JSX.Element {
  const facts = () => {
    const { channel_id, application_id, user, last_used_at: used } = props.webhook;
    const now = serverNow();
    return [
      ...(isFollower(props.webhook) ? [[sourceOf(props.webhook)]] : []),
      ...(props.webhook.feed ? [[text.ofFeed]] : []),
      ...(props.webhook.paused ? [[text.paused, hasAddress(props.webhook) && text.resume]] : []),
      [props.withChannel && placeOf(channel_id), used ? text.used({ time: ago(Math.min(Date.parse(used), now), now) }) : text.unused],
      [user && text.by({ name: creatorOf(props.webhook) }), application_id && text.ofApp],
    ];
  };
  return (
    <div class={styles.summary}>
      <Avatar id={props.webhook.id} name={props.webhook.name} src={avatarUrl(props.webhook)} size={40} />
      <div>
        <b dir="auto">{props.webhook.name}</b>
        {facts().map((line) => (
          <span class="soft small">{line.filter(Boolean).join(" · ")}</span>
        ))}
      </div>
    </div>
  );
}

/** The address of a webhook for each kind of sender, with a button that copies it. */
export function Address(props: { webhook: Webhook }): JSX.Element {
  const words = text.address;
  const [sender, setSender] = createSignal<Sender>("");
  const address = () => addressOf(props.webhook, publicOrigin(), sender());
  return (
    <Show when={props.webhook.token} fallback={<p class="soft">{props.webhook.application_id ? words.ofApp : words.unknown}</p>}>
      <Choice<Sender> label={words.sender} value={sender()} options={[["", words.general], ["/slack", words.slack], ["/github", words.github]]} onChange={setSender} />
      <div class={styles.line}>
        <TextField label={words.label} readonly value={address()} onFocus={(event) => event.currentTarget.select()} />
        <Button icon="copy" onClick={() => void copy(address())}>
          {common.copy}
        </Button>
      </div>
      <p class="soft small">{words.hint}</p>
    </Show>
  );
}
