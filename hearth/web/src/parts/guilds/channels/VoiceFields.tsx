// The settings that only voice and stage channels have.
import { type JSX, Show } from "solid-js";
import { callEncryption } from "../../../i18n/callEncryption.ts";
import { channelSettings as text } from "../../../i18n/channelSettings.ts";
import { SelectField, Slider, TextField } from "../../../ui/Field.tsx";
import type { Draft } from "../../shell/drafts.ts";

const ENCRYPTION_MODES = ["off", "preferred", "required"] as const;

export function VoiceFields(props: {
  bitrate: Draft;
  videoQuality: Draft;
  userLimit: Draft;
  /** Stages have none. */
  encryption?: Draft;
  disabled: boolean;
}): JSX.Element {
  const kbps = () => text.kbps({ count: Math.round(Number(props.bitrate()) / 1000) });
  return (
    <>
      <Slider
        label={[<span>{text.bitrate}</span>, <span>{kbps()}</span>]}
        hint={text.bitrateHint}
        aria-label={text.bitrate}
        aria-valuetext={kbps()}
        min="8000"
        max="384000"
        step="8000"
        disabled={props.disabled}
        value={props.bitrate()}
        onInput={(event) => props.bitrate.set(event.currentTarget.value)}
      />
      <SelectField
        label={text.videoQuality}
        hint={text.videoQualityHint}
        options={[
          ["1", text.videoAuto],
          ["2", text.videoFull],
        ]}
        disabled={props.disabled}
        value={props.videoQuality()}
        onChange={(event) => props.videoQuality.set(event.currentTarget.value)}
      />
      <TextField
        type="number"
        label={text.userLimit}
        hint={text.userLimitHint}
        placeholder={text.noLimit}
        min="0"
        max="10000"
        disabled={props.disabled}
        value={props.userLimit()}
        onInput={(event) => props.userLimit.set(event.currentTarget.value)}
      />
      <Show when={props.encryption} keyed>
        {(mode) => (
          <SelectField
            label={callEncryption.setting.label}
            hint={callEncryption.setting.hint[mode() as (typeof ENCRYPTION_MODES)[number]]}
            options={ENCRYPTION_MODES.map((name) => [name, callEncryption.setting[name]])}
            disabled={props.disabled}
            value={mode()}
            onChange={(event) => mode.set(event.currentTarget.value)}
          />
        )}
      </Show>
    </>
  );
}
