// How this device notifies the person. Any of its tabs can be the one that does, so they share these values.
import { createSignal } from "solid-js";
import { read, sharedByTabs } from "../shell/kept.ts";

/** Whether the person wants notifications on this device. */
export const [wanted, setWanted] = sharedByTabs<boolean>("alerts.on", false);
/** Whether notifications arrive here while no page is open. Null: not known yet. */
export const [reached, setReached] = createSignal<boolean | null>(null);
export const [messageSound, setMessageSound] = sharedByTabs<boolean>("alerts.message", true);
export const [callSound, setCallSound] = sharedByTabs<boolean>("alerts.call", read("voice.sounds", true));
/** The volume of both sounds in percent. */
export const [volume, setVolume] = sharedByTabs<number>("alerts.volume", 70);

/** Settings that stay after a log-out, because they belong to the device. */
export const ALERT_DEVICE = ["alerts.message", "alerts.call", "alerts.volume"];
