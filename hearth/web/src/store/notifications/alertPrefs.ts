// How this device notifies the person.
import { createSignal } from "solid-js";
import { read, remembered, watchOtherTabs } from "../shell/kept.ts";

/** Whether the person wants notifications on this device. */
export const [wanted, setWanted] = remembered<boolean>("alerts.on", false);
/** Whether notifications arrive here while no page is open. Null: not known yet. */
export const [reached, setReached] = createSignal<boolean | null>(null);
export const [messageSound, setMessageSound] = remembered<boolean>("alerts.message", true);
export const [callSound, setCallSound] = remembered<boolean>("alerts.call", read("voice.sounds", true));
/** The volume of both sounds in percent. */
export const [volume, setVolume] = remembered<number>("alerts.volume", 70);

const SWITCHES: Record<string, (isOn: boolean) => void> = { on: setWanted, message: setMessageSound, call: setCallSound };

// Any window can be the one that notifies, so each follows a choice in another.
watchOtherTabs<boolean | number>(
  () => "alerts.",
  (name, value) => {
    if (typeof value === "boolean") SWITCHES[name]?.(value);
    else if (typeof value === "number" && name === "volume") setVolume(value);
  },
);

/** Settings that stay after a log-out, because they belong to the device. */
export const ALERT_DEVICE = ["alerts.message", "alerts.call", "alerts.volume"];
