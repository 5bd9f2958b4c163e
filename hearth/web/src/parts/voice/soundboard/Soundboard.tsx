// The sounds that the person can play in their voice channel, and the volume of the soundboard.
import { createEffect, For, type JSX, Show } from "solid-js";
import { loadDefaultSounds, sendSound } from "../../../actions/voice/soundboard.ts";
import type { Sound } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { soundboard as text } from "../../../i18n/soundboard.ts";
import { may, mayIn } from "../../../store/guilds/channels.ts";
import { guildList, guilds } from "../../../store/guilds/guilds.ts";
import { boardVolume, defaultSounds, setBoardVolume, soundUrl } from "../../../store/voice/soundboard.ts";
import { myChannel, myVoice, own } from "../../../store/voice/voice.ts";
import { type Box, boxOf, pointBox } from "../../../ui/beside.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Slider } from "../../../ui/Field.tsx";
import { navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import { PickerPanel } from "../../messages/pickers/PickerPanel.tsx";
import { SoundEmoji } from "./SoundEmoji.tsx";
import { previewSound } from "./preview.ts";
import { createResource } from "../../../ui/loading/resource.ts";
import { GradualFor } from "../../../ui/Gradual.tsx";
import styles from "./soundboard.module.css";

const GUILDS_AT_A_TIME = 3;

/** Return the voice panel's button or the call's controls. Without either, a shortcut has opened the soundboard. */
function anchor(): Box {
  const opener = [...document.querySelectorAll("[data-soundboard]")].find((one) => one.getClientRects().length);
  if (!opener) return pointBox(0, innerHeight);
  // The voice panel's other buttons stay free.
  return Object.assign(boxOf(opener), { top: boxOf(opener.closest("[data-call-controls]") ?? opener).top });
}

export default function Soundboard(props: { onClose: () => void }): JSX.Element {
  createResource(() => loadDefaultSounds());
  createEffect(() => !own.guildId && props.onClose());
  const here = () => guilds[own.guildId ?? ""];
  const others = () => (may(myChannel(), "USE_EXTERNAL_SOUNDS") ? guildList().filter((one) => one.id !== own.guildId && one.sounds.length) : []);
  const silenced = () => own.selfDeaf || Boolean(myVoice()?.mute || myVoice()?.deaf || myVoice()?.suppress);
  let wanted!: Sound;
  const playing = sending(() => sendSound(own.channelId ?? "", wanted));
  const play = (sound: Sound) => {
    wanted = sound;
    void playing.send();
  };
  const manage = () => {
    const path = `/settings/guild/${own.guildId}/soundboard`;
    props.onClose();
    navigate(path);
  };
  const Group = (group: { name: string; sounds: Sound[] }) => (
    <Show when={group.sounds.length}>
      <div class={styles.group}>
        <h3 dir="auto">{group.name}</h3>
        <ul aria-label={group.name}>
          <For each={group.sounds}>
            {(sound) => (
              <li>
                <button type="button" class={styles.sound} data-repeats aria-label={text.play({ name: sound.name })} disabled={silenced()} onClick={() => play(sound)}>
                  <SoundEmoji sound={sound} />
                  <bdi class="cut">{sound.name}</bdi>
                </button>
                <IconButton icon="ears" size={16} tip="above" label={text.preview({ name: sound.name })} onClick={() => previewSound(soundUrl(sound.sound_id), sound.volume)} />
              </li>
            )}
          </For>
        </ul>
      </div>
    </Show>
  );
  return (
    <PickerPanel label={text.title} at={anchor()} onClose={props.onClose}>
      <div class={styles.head}>
        <h2 class="grow">{text.title}</h2>
        <Show when={mayIn(own.guildId ?? undefined, "CREATE_GUILD_EXPRESSIONS")}>
          <IconButton icon="plus" label={text.manage} onClick={manage} />
        </Show>
        <IconButton icon="close" label={common.close} onClick={() => props.onClose()} />
      </div>
      <p class={`bad small ${styles.note}`} role="alert">
        {playing.error()}
      </p>
      <Show when={silenced()}>
        <p class={`soft small ${styles.note}`}>{text.silenced}</p>
      </Show>
      <div class={styles.body}>
        <Group name={here()?.name ?? ""} sounds={here()?.sounds ?? []} />
        <Group name={text.defaults} sounds={defaultSounds()} />
        <GradualFor each={others()} step={GUILDS_AT_A_TIME}>{(guild) => <Group name={guild.name} sounds={guild.sounds} />}</GradualFor>
        <Slider
          label={
            <>
              <span>{text.volume}</span>
              <span class="soft">{text.percent({ percent: boardVolume() })}</span>
            </>
          }
          min="0"
          max="100"
          step="5"
          value={boardVolume()}
          onInput={(event) => setBoardVolume(Number(event.currentTarget.value))}
        />
      </div>
    </PickerPanel>
  );
}
