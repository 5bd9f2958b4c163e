// The time zone of pushes, emails and quiet hours: that of the device in use, or a chosen one.
import type { JSX } from "solid-js";
import { changePreferences } from "../../actions/notifications/push.ts";
import { reportTimeZone } from "../../actions/notifications/timeZone.ts";
import { notifications } from "../../i18n/notifications.ts";
import { preferences } from "../../store/notifications/alerts.ts";
import { SelectField } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";

const text = notifications.timeZone;

const AUTOMATIC = "";

const nameOf = (zone: string): string => zone.replaceAll("_", " ");

async function choose(zone: string): Promise<void> {
  if (zone !== AUTOMATIC) return changePreferences({ time_zone: zone, automatic_time_zone: false });
  await changePreferences({ automatic_time_zone: true });
  await reportTimeZone(true);
}

export function TimeZone(): JSX.Element {
  const automatic = () =>
    preferences.automatic_time_zone ? text.automaticIn({ zone: nameOf(preferences.time_zone) }) : text.automatic;
  const zones = () => [...new Set([...Intl.supportedValuesOf("timeZone"), "UTC", preferences.time_zone])].toSorted();
  return (
    <SelectField
      label={text.label}
      hint={text.hint}
      value={preferences.automatic_time_zone ? AUTOMATIC : preferences.time_zone}
      options={[[AUTOMATIC, automatic()], ...zones().map((zone): [string, string] => [zone, nameOf(zone)])]}
      onChange={(event) => void attempt(() => choose(event.currentTarget.value))}
    />
  );
}
