// The start and end of an event, and the end of its series, each with presets.
import { type ComponentProps, type JSX, Show } from "solid-js";
import { fieldMs, fieldTime } from "../../../core/time/fields.ts";
import { monthsAfter, moveToDay, nextDays, startTimes } from "../../../core/time/presets.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { clockTime, formatter, relative, wordLocale } from "../../../core/time/time.ts";
import { dateField } from "../../../i18n/dateField.ts";
import { events } from "../../../i18n/events.ts";
import { now } from "../../../store/time/clock.ts";
import { type Preset, Presets, WithPresets } from "../../../ui/fields/Presets.tsx";
import { DateField } from "../../shell/DateField.tsx";
import { span } from "../../shell/durations.ts";

const text = dateField.presets;
const DURATIONS_S = [1800, 3600, 7200, 10_800];
const SERIES_MONTHS = [1, 3, 6];

type Props = Omit<ComponentProps<typeof DateField>, "label"> & { onInput: (value: string) => void };

function dayPreset(day: string, daysAhead: number): Preset {
  const name = daysAhead < 2 ? relative.format(daysAhead, "day") : formatter({ weekday: "short" }).format(fieldMs("date", day));
  return [day, name.replace(/^./u, (first) => first.toLocaleUpperCase(wordLocale))];
}

export function StartField(props: Props & { label?: string }): JSX.Element {
  const times = () => startTimes(props.value, now()).map((time): Preset => [time, clockTime(Date.parse(time))]);
  return (
    <WithPresets>
      <DateField {...props} required label={props.label ?? events.form.start} />
      <Show when={!props.disabled}>
        <Presets
          plain
          label={text.day}
          value={props.value.slice(0, 10)}
          options={nextDays(now()).map(dayPreset)}
          onChange={(day) => props.onInput(moveToDay(props.value, day, serverNow()))}
        />
        <Show when={times().length}>
          <Presets plain label={text.time} value={props.value} options={times()} onChange={props.onInput} />
        </Show>
      </Show>
    </WithPresets>
  );
}

export function EndField(props: Props & { start: string }): JSX.Element {
  const ends = () => DURATIONS_S.map((seconds): Preset => [fieldTime(Date.parse(props.start) + seconds * 1000), span(seconds)]);
  return (
    <WithPresets>
      <DateField {...props} label={props.required ? events.form.end : events.form.optionalEnd} />
      <Presets plain label={text.duration} value={props.value} options={ends()} onChange={props.onInput} />
    </WithPresets>
  );
}

export function SeriesEndField(props: Props & { start: string }): JSX.Element {
  const months = new Intl.NumberFormat(wordLocale, { style: "unit", unit: "month", unitDisplay: "long" });
  const ends = () => SERIES_MONTHS.map((count): Preset => [monthsAfter(props.start, count), months.format(count)]);
  return (
    <WithPresets>
      <DateField {...props} type="date" label={events.form.until} min={props.start.slice(0, 10)} />
      <Presets plain label={events.form.until} value={props.value} options={ends()} onChange={props.onInput} />
    </WithPresets>
  );
}
