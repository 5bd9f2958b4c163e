// The part of the voice panel that opens the soundboard, and says who played a sound.
import { createEffect, type JSX, Show } from "solid-js";
import { loadDefaultSounds } from "../../../actions/voice/soundboard.ts";
import { ChannelType } from "../../../core/api/types.ts";
import { soundboard as text } from "../../../i18n/soundboard.ts";
import { may } from "../../../store/guilds/channels.ts";
import { guildList, nameIn } from "../../../store/guilds/guilds.ts";
import { defaultSounds, lastPlayed } from "../../../store/voice/soundboard.ts";
import { myChannel, own } from "../../../store/voice/voice.ts";
import { Button } from "../../../ui/Button.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import styles from "./soundboard.module.css";

export const hasSoundboard = (): boolean =>
  own.phase === "connected" && myChannel()?.type === ChannelType.VOICE && may(myChannel(), "SPEAK") && may(myChannel(), "USE_SOUNDBOARD");

export function LastPlayed(props: { class?: string }): JSX.Element {
  // Without the list, the line only lacks the name of the sound.
  createEffect(() => lastPlayed() && void loadDefaultSounds().catch(() => {}));
  const said = ({ userId, soundId }: { userId: string; soundId: string }) => {
    const name = nameIn(own.guildId ?? undefined, userId);
    const sound = [...defaultSounds(), ...guildList().flatMap((one) => one.sounds)].find((one) => one.sound_id === soundId);
    return sound ? text.played({ name, sound: sound.name }) : text.playedSome({ name });
  };
  return <Show when={lastPlayed()}>{(played) => <p class={`soft small cut ${props.class}`}>{said(played())}</p>}</Show>;
}

export function SoundboardPart(): JSX.Element {
  return (
    <>
      <LastPlayed class={styles.played} />
      <Show when={hasSoundboard()}>
        <Button icon="note" class={styles.open} aria-haspopup="dialog" data-soundboard onClick={() => openDialog({ kind: "soundboard" })}>
          {text.title}
        </Button>
      </Show>
    </>
  );
}
