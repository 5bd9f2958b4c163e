// Selects this device's clock and date order.
import type { JSX } from "solid-js";
import { serverNow } from "../../core/time/serverClock.ts";
import { clockTime, type Formats, longDate, numericDate } from "../../core/time/time.ts";
import { dateField } from "../../i18n/dateField.ts";
import { settings } from "../../i18n/settings.ts";
import pair from "../../parts/shell/Pair.module.css";
import { formats, setFormats } from "../../store/shell/prefs.ts";
import { SelectField } from "../../ui/Field.tsx";

const text = settings.appearance;

export function FormatPicker(): JSX.Element {
  // Neither the day nor the hour of this example can be misread.
  const example = new Date(new Date(serverNow()).getFullYear(), 11, 31, 16, 30).getTime();
  const change = (name: keyof Formats, value: string): void => setFormats({ ...formats(), [name]: value || undefined });
  return (
    <div class={`${pair.pair} ${pair.top}`}>
      <SelectField
        label={text.clock}
        hint={dateField.example({ example: clockTime(example) })}
        value={formats().clock ?? ""}
        options={[
          ["", text.browser],
          ["h12", text.hours12],
          ["h23", text.hours24],
        ]}
        onChange={(event) => change("clock", event.currentTarget.value)}
      />
      <SelectField
        label={text.dateOrder}
        hint={dateField.example({ example: `${numericDate(example)} · ${longDate(example)}` })}
        value={formats().order ?? ""}
        options={[
          ["", text.browser],
          ["dmy", text.dmy],
          ["mdy", text.mdy],
          ["ymd", text.ymd],
        ]}
        onChange={(event) => change("order", event.currentTarget.value)}
      />
    </div>
  );
}
