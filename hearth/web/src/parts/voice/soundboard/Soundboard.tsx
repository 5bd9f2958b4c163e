// The sounds that the person can play in their voice channel, and the volume of the soundboard.
import { createEffect, For, type JSX, Show } from "solid-js";
import { loadDefaultSounds, sendSound } from "../../../actions/voice/soundboard.ts";
import type { Sound } from "../../../core/api/types.ts";
import { soundboard as text } from "../../../i18n/soundboard.ts";
import { may, mayIn } from "../../../store/guilds/channels.ts";
import { guildList, guilds } from "../../../store/guilds/guilds.ts";
import { boardVolume, defaultSounds, setBoardVolume, soundUrl } from "../../../store/voice/soundboard.ts";
import { myChannel, myVoice, own } from "../../../store/voice/voice.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Slider } from "../../../ui/Field.tsx";
import { navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import { SoundEmoji } from "./SoundEmoji.tsx";
import { previewSound } from "./preview.ts";
import { createResource } from "../../../ui/loading/resource.ts";
import styles from "./soundboard.module.css";

export default function Soundboard(props: { onClose: () => void }): JSX.Element {
  createResource(() => loadDefaultSounds());
  createEffect(() => !own.guildId && props.onClose());
  const here = () => guilds[own.guildId ?? ""];
  const others = () => (may(myChannel(), "USE_EXTERNAL_SOUNDS") ? guildList().filter((one) => one.id !== own.guildId) : []);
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
                <button type="button" class={styles.sound} aria-label={text.play({ name: sound.name })} disabled={silenced()} onClick={() => play(sound)}>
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
    <Dialog
      wide
      title={text.title}
      intro={silenced() ? text.silenced : undefined}
      onClose={props.onClose}
      actions={
        <>
          <span class={`grow bad small ${styles.fault}`} role="alert">
            {playing.error()}
          </span>
          <Show when={mayIn(own.guildId ?? undefined, "CREATE_GUILD_EXPRESSIONS")}>
            <Button icon="plus" onClick={manage}>
              {text.manage}
            </Button>
          </Show>
        </>
      }
    >
      <Group name={here()?.name ?? ""} sounds={here()?.sounds ?? []} />
      <Group name={text.defaults} sounds={defaultSounds()} />
      <For each={others()}>{(guild) => <Group name={guild.name} sounds={guild.sounds} />}</For>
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
    </Dialog>
  );
}
