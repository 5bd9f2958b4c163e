// The people in a voice channel, listed below its name.
import { For, Index, type JSX, Show, Suspense } from "solid-js";
import { join } from "../../actions/voice/voice.ts";
import type { Channel, VoiceState } from "../../core/api/types.ts";
import { call } from "../../i18n/call.ts";
import { voice } from "../../i18n/voice.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { marksOf } from "../../store/voice/signs.ts";
import { audienceOf, canJoin, isStage, own, speakersIn } from "../../store/voice/voice.ts";
import { isSpeaking, room, watchUser } from "../../store/voice/voiceRoom.ts";
import { Icon } from "../../ui/Icon.tsx";
import { showCall } from "./showCall.ts";
import { Face } from "../users/Face.tsx";
import { showProfile } from "../users/profile.ts";
import styles from "./Voices.module.css";
import { touch } from "../../ui/media.ts";
import { canDragMember, startMemberDrag } from "./memberDrag.ts";
import ChannelStatus from "./ChannelStatus.tsx";
import { users } from "../../store/users/users.ts";
import { GuestTag } from "../users/GuestTag.tsx";

const text = voice.people;

/** The signs of somebody who can't be heard, or can't hear. `voiceWords` has their labels. */
export function Marks(props: { voice: VoiceState; size: number; moderatorClass?: string }): JSX.Element {
  return <Index each={marksOf(props.voice)}>{(mark) => <Icon name={mark().icon} size={props.size} class={mark().isByModerator ? props.moderatorClass : undefined} />}</Index>;
}

/** Return the state of a person for screen readers, to follow their name. */
export function voiceWords(one: VoiceState): string {
  const words = [
    ...marksOf(one).map((mark) => mark.label),
    one.self_video ? text.camera : "",
    sharing(one) ? text.screen : "",
  ];
  return words.filter(Boolean).map((word) => `, ${word}`).join("");
}

/** Return whether somebody shares a screen. */
export function sharing(one: VoiceState): boolean {
  return one.self_stream === true || (one.channel_id === own.channelId && (room.streams[one.user_id] ?? []).some((stream) => stream.type === "screen" && stream.active));
}

export function Voices(props: { channel: Channel }): JSX.Element {
  const list = () => speakersIn(props.channel);
  /** The audience of a stage may be long, so it is only counted here. The stage lists it. */
  const listeners = () => (isStage(props.channel) ? audienceOf(props.channel).length : 0);
  const speaks = (one: VoiceState) => own.channelId === props.channel.id && isSpeaking(one.user_id);
  const watchStream = (state: VoiceState) => {
    showCall(props.channel);
    if (state.user_id === myId() || (own.channelId !== props.channel.id && (touch() || !canJoin(props.channel)))) return;
    join(props.channel);
    watchUser(state.user_id);
  };
  return (
    <Show when={list().length || listeners()}>
      <Suspense>{!isStage(props.channel) && <ChannelStatus channel={props.channel} />}</Suspense>
      <ul class={styles.voices} aria-label={text.label}>
        <For each={list()}>
          {(one) => (
            <li
              class={styles.row}
              draggable={!touch() && canDragMember(one.user_id, props.channel)}
              onDragStart={(event) => event.currentTarget.draggable && startMemberDrag(event, one.user_id, props.channel)}
            >
              <button
                type="button"
                class={styles.voice}
                data-user={one.user_id}
                data-speaking={speaks(one) || undefined}
                onClick={(event) => showProfile(one.user_id, props.channel.guild_id, event.currentTarget)}
              >
                <span class={styles.face}>
                  <Face id={one.user_id} guildId={props.channel.guild_id} size={24} />
                </span>
                <span class="cut grow">{nameIn(props.channel.guild_id, one.user_id)}</span>
                {users[one.user_id]?.guest && <GuestTag />}
                <span class="unseen">{voiceWords(one)}</span>
                <Show when={one.self_video}>
                  <Icon name="camera" size={16} />
                </Show>
                <Marks voice={one} size={16} moderatorClass={styles.forced} />
              </button>
              <Show when={sharing(one)}>
                <button type="button" class={styles.watch} aria-label={call.watch({ name: nameIn(props.channel.guild_id, one.user_id) })} onClick={() => watchStream(one)}>
                  <span class={styles.live}>{text.live}</span>
                </button>
              </Show>
            </li>
          )}
        </For>
        <Show when={listeners()}>
          {(count) => (
            <li class={styles.listeners}>
              {text.listeners({ count: count() })}
            </li>
          )}
        </Show>
      </ul>
    </Show>
  );
}
