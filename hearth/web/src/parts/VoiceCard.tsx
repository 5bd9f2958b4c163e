// The voice part of a profile: the person's volume, and actions of moderators.
import { createMemo, type JSX, Show } from "solid-js";
import { voiceCard as text } from "../i18n/voiceCard.ts";
import { homeOf, isSpeaker, isStage, myChannel, own, voiceOf } from "../store/voice.ts";
import { changeVolume, setsVolume, volumeOf } from "../store/voiceDevice.ts";
import { moderateVoice } from "../actions/voice.ts";
import { letSpeak } from "../actions/stage.ts";
import type { Channel, Id, VoiceState } from "../core/types.ts";
import { channelName, channels, channelTree, isVoice, may } from "../store/channels.ts";
import { nameIn } from "../store/guilds.ts";
import { myId } from "../store/session.ts";
import { Button } from "../ui/Button.tsx";
import { SelectField, Switch } from "../ui/Field.tsx";
import { attempt } from "../ui/toast.tsx";
import styles from "./VoiceCard.module.css";

export default function VoiceCard(props: { id: Id; guildId?: Id }): JSX.Element {
  const mine = () => props.id === myId();
  const state = () => {
    const channel = myChannel();
    return voiceOf(props.guildId, props.id) ?? (channel && !channel.guild_id ? voiceOf(homeOf(channel), props.id) : undefined);
  };
  const channel = () => channels[state()?.channel_id ?? ""];
  const able = (permission: "MUTE_MEMBERS" | "DEAFEN_MEMBERS" | "MOVE_MEMBERS") => props.guildId !== undefined && may(channel(), permission);
  const targets = createMemo(() =>
    able("MOVE_MEMBERS")
      ? channelTree(props.guildId as Id).flatMap((branch) => branch.channels).filter((one) => isVoice(one) && one.id !== state()?.channel_id && may(one, "CONNECT") && may(one, "MOVE_MEMBERS"))
      : [],
  );
  const change = (what: Parameters<typeof moderateVoice>[2]) => void attempt(() => moderateVoice(props.guildId as Id, props.id, what));
  return (
    <Show when={state()}>
      <section class={styles.card}>
        <h3>
          {text.where({ channel: <span>{channelName(channel() ?? { id: "0", type: 2, name: text.call })}</span> })}
        </h3>
        <Show when={!mine()}>
          <Show when={setsVolume()}>
            <label class={styles.volume}>
              <span>
              {text.volume({ volume: <b>{volumeOf(props.id) === 0 ? text.muted : text.percent({ number: volumeOf(props.id) })}</b> })}
            </span>
            <input type="range" min="0" max="100" step="5" value={volumeOf(props.id)} aria-label={text.slider({ name: nameIn(props.guildId, props.id) })} onInput={(event) => changeVolume(props.id, Number(event.currentTarget.value))} />
          </label>
          </Show>
          <Switch label={text.muteForYou} checked={volumeOf(props.id) === 0} onChange={(on) => changeVolume(props.id, on ? 0 : 100)} />
        </Show>
        <Show when={able("MUTE_MEMBERS") && channel() && isStage(channel() as Channel) && !mine()}>
          <Button icon={isSpeaker(state() as VoiceState) ? "down" : "mic"} onClick={() => void attempt(() => letSpeak(channel() as Channel, props.id, !isSpeaker(state() as VoiceState)))}>
            {isSpeaker(state() as VoiceState) ? text.toAudience : text.inviteToSpeak}
          </Button>
        </Show>
        <Show when={able("MUTE_MEMBERS")}>
          <Switch label={text.muteForAll} checked={state()?.mute ?? false} onChange={(on) => change({ mute: on })} />
        </Show>
        <Show when={able("DEAFEN_MEMBERS")}>
          <Switch label={text.deafenForAll} checked={state()?.deaf ?? false} onChange={(on) => change({ deaf: on })} />
        </Show>
        <Show when={able("MOVE_MEMBERS")}>
          <Show when={targets().length}>
            <SelectField
              label={text.move}
              value=""
              options={[["", text.stay], ...targets().map((one): [string, string] => [one.id, channelName(one)])]}
              onChange={(event) => event.currentTarget.value && change({ channel_id: event.currentTarget.value })}
            />
          </Show>
          <Show when={!mine() || own.phase === "none"}>
            <Button kind="quiet" icon="hangUp" onClick={() => change({ channel_id: null })}>
              {text.disconnect}
            </Button>
          </Show>
        </Show>
      </section>
    </Show>
  );
}
