// The mute button and volume slider of a watched stream.
import type { JSX } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { call as text } from "../../i18n/call.ts";
import { changeStreamVolume, streamVolumeOf } from "../../store/voice/voiceDevice.ts";
import { IconButton } from "../../ui/Button.tsx";

export function StreamVolume(props: { userId: Id; class?: string }): JSX.Element {
  const volume = () => streamVolumeOf(props.userId);
  let volumeBeforeMute = 100;
  const toggleMute = () => {
    volumeBeforeMute = volume() || volumeBeforeMute;
    changeStreamVolume(props.userId, volume() ? 0 : volumeBeforeMute);
  };
  return (
    <span class={props.class}>
      <IconButton
        icon={volume() ? "volume" : "volumeOff"}
        label={volume() ? text.muteStream : text.unmuteStream}
        onClick={toggleMute}
      />
      <input
        type="range"
        min="0"
        max="200"
        step="5"
        value={volume()}
        aria-label={text.streamVolume}
        aria-valuetext={text.percent({ number: volume() })}
        onInput={(event) => changeStreamVolume(props.userId, event.currentTarget.valueAsNumber)}
      />
      <span aria-hidden="true">{text.percent({ number: volume() })}</span>
    </span>
  );
}
