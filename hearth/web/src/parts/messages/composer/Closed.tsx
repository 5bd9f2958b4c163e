// In place of the composer if the person can't post: the reason, and the draft for copying.
import { type JSX, Show } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { stampWithin } from "../../../core/time/time.ts";
import { composer } from "../../../i18n/composer.ts";
import { lost } from "../../../i18n/lost.ts";
import { threadLinks } from "../../../i18n/threadLinks.ts";
import { memberOf } from "../../../store/guilds/guilds.ts";
import { today } from "../../../store/time/clock.ts";
import { myId } from "../../../store/users/session.ts";
import { dmLockOf } from "../../../store/users/dmLocks.ts";
import { unmet } from "../../../store/moderation/verification.ts";
import { viewing } from "../../../store/moderation/viewAs.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { follow } from "../../../ui/router.ts";
import { KeptText } from "../KeptText.tsx";
import styles from "./Composer.module.css";
import { DmRemedy } from "./DmRemedy.tsx";

export function Closed(props: { channel: Channel; label: string; text: string }): JSX.Element {
  const isTimedOut = () => Date.parse(memberOf(props.channel.guild_id, myId())?.communication_disabled_until ?? "") > serverNow();
  const why = () => {
    const lock = dmLockOf(props.channel);
    if (lock) return composer.closed[lock];
    if (viewing()) return composer.closed.viewing({ channel: props.label });
    if (memberOf(props.channel.guild_id, myId())?.holds || unmet[props.channel.guild_id ?? ""]) return composer.closed.held;
    const until = memberOf(props.channel.guild_id, myId())?.communication_disabled_until;
    const thread = props.channel.thread_metadata;
    if (thread?.locked) return threadLinks.locked;
    if (!until || Date.parse(until) <= serverNow()) return thread ? threadLinks.closed : composer.closed.channel({ channel: props.label });
    return composer.closed.timedOut({ time: stampWithin(Date.parse(until), today()) });
  };
  return (
    <>
      <Show when={props.text.trim()}>
        <div class={styles.kept}>
          <KeptText text={props.text} guildId={props.channel.guild_id} note={lost.keptHere} />
        </div>
      </Show>
      <p class={styles.closed}>
        <Icon name="lock" size={18} />
        <span>{why()}</span>
        <DmRemedy channel={props.channel} />
        <Show when={isTimedOut()}>
          <a href="/settings/cases" onClick={follow}>
            {composer.closed.seeWhy}
          </a>
        </Show>
      </p>
    </>
  );
}
