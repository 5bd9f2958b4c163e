// The voice channels in which friends are talking.
import { createMemo, For, type JSX, Show } from "solid-js";
import { join } from "../../actions/voice/voice.ts";
import { type Channel, type Id, RelationshipType } from "../../core/api/types.ts";
import { friends as text } from "../../i18n/friends.ts";
import { Face } from "../../parts/users/Face.tsx";
import { showCall } from "../../parts/voice/showCall.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { guildList, guilds, nameIn } from "../../store/guilds/guilds.ts";
import { relationships } from "../../store/users/relationships.ts";
import { statusOf } from "../../store/users/users.ts";
import { activeVoiceChannels, canJoin, own, voicesIn } from "../../store/voice/voice.ts";
import { Button } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import styles from "./ActiveNow.module.css";

const MAX_NAMED_FRIENDS = 3;

/** Return the friends in a channel. Invisible friends don't want to be pointed out. */
function friendsIn(channel: Channel): Id[] {
  return voicesIn(channel)
    .map((state) => state.user_id)
    .filter((id) => relationships[id]?.type === RelationshipType.FRIEND && statusOf(id) !== "offline");
}

export function ActiveNow(): JSX.Element {
  const active = createMemo(() =>
    guildList()
      .flatMap(({ id }) => activeVoiceChannels(id))
      .filter((channel) => friendsIn(channel).length),
  );
  return (
    <Show when={active().length}>
      <section class={styles.active} aria-label={text.active}>
        <h2>{text.active}</h2>
        <For each={active()}>{(channel) => <CallCard channel={channel} />}</For>
      </section>
    </Show>
  );
}

function CallCard(props: { channel: Channel }): JSX.Element {
  const named = createMemo(() => friendsIn(props.channel).slice(0, MAX_NAMED_FRIENDS));
  const title = () => {
    const names = named()
      .map((id) => nameIn(undefined, id))
      .join(", ");
    const count = voicesIn(props.channel).length - named().length;
    return count ? text.others({ names, count }) : names;
  };
  const where = () => ({ channel: channelName(props.channel), community: guilds[props.channel.guild_id ?? ""]?.name ?? "" });
  const joinable = () => own.channelId !== props.channel.id && canJoin(props.channel);
  const open = () => {
    if (joinable()) join(props.channel);
    showCall(props.channel);
  };
  return (
    <div class={styles.card}>
      <span class={styles.faces}>
        <For each={named()}>{(id) => <Face id={id} size={32} />}</For>
      </span>
      <div class={styles.summary}>
        <b class="cut">{title()}</b>
        <p class="soft small">
          <Icon name="volume" size={14} />
          <span class="cut">
            <bdi>{where().channel}</bdi> · <bdi>{where().community}</bdi>
          </span>
        </p>
      </div>
      <Button aria-label={(joinable() ? text.joinChannel : text.viewChannel)(where())} onClick={open}>
        {joinable() ? text.join : text.view}
      </Button>
    </div>
  );
}
