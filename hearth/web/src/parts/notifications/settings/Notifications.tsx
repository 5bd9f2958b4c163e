// Notification settings of a community, a channel or direct messages.
import { type JSX, Show } from "solid-js";
import { mute } from "../../../actions/notifications/mutes.ts";
import { changeNotifications } from "../../../actions/notifications/guildSettings.ts";
import { MUTES } from "../../../core/notifications/mutes.ts";
import { isThread } from "../../../core/threads/threads.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { shell } from "../../../i18n/shell.ts";
import { channelName, channels, isPrivate } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { isMuted, keyOf, Level, notifications } from "../../../store/notifications/notify.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Choice, Switch } from "../../../ui/Field.tsx";
import { follow } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { mutedOne, mutedUntil } from "../muting.ts";
import styles from "./Notifications.module.css";

const text = dialogs.notify;

export function Notifications(props: { guildId?: Id; channelId?: Id; onClose: () => void }): JSX.Element {
  const key = keyOf(props.guildId);
  const one = () => mutedOne(props.guildId, props.channelId);
  const change = (what: Record<string, unknown>) =>
    void attempt(() => changeNotifications(props.guildId ?? "@me", props.channelId ? { channel_overrides: { [props.channelId]: what } } : what));
  const silence = (how: (typeof MUTES)[number] | null) => void attempt(() => mute(props.guildId, props.channelId, how));
  const until = () => mutedUntil(props.guildId, props.channelId);
  const standard = () => {
    if (props.channelId && props.guildId) return isThread(channels[props.channelId]) ? text.sameAsChannel : text.same;
    return guilds[props.guildId ?? ""]?.default_message_notifications === Level.MENTIONS ? text.normalMentions : text.normalAll;
  };
  const name = () => {
    const channel = props.channelId ? channels[props.channelId] : undefined;
    const written = channel && !isPrivate(channel) && !isThread(channel) && channel.type !== ChannelType.CATEGORY;
    return channel ? `${written ? "#" : ""}${channelName(channel)}` : (guilds[props.guildId ?? ""]?.name ?? text.direct);
  };
  return (
    <Dialog title={text.title({ name: name() })} intro={text.intro} onClose={props.onClose}>
      <section class={styles.mute} role="group" aria-label={text.muteFor}>
        <Show
          when={isMuted(one())}
          fallback={
            <>
              <span class={styles.label}>{text.muteFor}</span>
              <div class={styles.ends}>
                {MUTES.map((how) => (
                  <Button onClick={() => silence(how)}>{text.ends[how]}</Button>
                ))}
              </div>
              <p class="soft small">{text.muteHint}</p>
            </>
          }
        >
          <div class={styles.muted}>
            <span role="status">{until() ? text.mutedUntil({ until: until() }) : text.muted}</span>
            <Button icon="bell" onClick={() => silence(null)}>
              {shell.muting.unmute}
            </Button>
          </div>
        </Show>
      </section>
      <Choice
        tall
        label={text.about}
        value={String(one()?.message_notifications ?? Level.INHERIT)}
        options={[
          [String(Level.INHERIT), standard()],
          [String(Level.ALL), text.all],
          [String(Level.MENTIONS), text.mentions],
          [String(Level.NOTHING), text.nothing],
        ]}
        onChange={(value) => change({ message_notifications: Number(value) })}
      />
      <Show when={!props.channelId && props.guildId}>
        <Switch
          label={text.everyone}
          checked={notifications[key]?.suppress_everyone ?? false}
          onChange={(suppress_everyone) => change({ suppress_everyone })}
        />
        <Switch label={text.roles} checked={notifications[key]?.suppress_roles ?? false} onChange={(suppress_roles) => change({ suppress_roles })} />
        <Switch label={text.push} checked={notifications[key]?.mobile_push ?? true} onChange={(mobile_push) => change({ mobile_push })} />
        <Switch label={text.events} checked={notifications[key]?.mute_scheduled_events ?? false} onChange={(mute_scheduled_events) => change({ mute_scheduled_events })} />
      </Show>
      <a
        href="/settings/notifications"
        onClick={(event) => {
          props.onClose();
          follow(event);
        }}
      >
        {text.more}
      </a>
    </Dialog>
  );
}
