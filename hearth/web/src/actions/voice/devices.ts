// Which microphones, speakers and cameras there are, and trying one that is not used yet.
import { createEffect, createRoot } from "solid-js";
import * as store from "../../store/voice/voiceDevice.ts";

const loadDevices = () => import("../../voice/devices.ts");

/** Hear the level of a microphone that is only tried; gives the way to end it. `play` lets the person hear themself. */
export async function tryMicrophone(level: (db: number, open: boolean) => void, play: boolean, noise = store.noise()): Promise<() => void> {
  const [{ Microphone }, { Hearing }] = await Promise.all([import("../../voice/microphone.ts"), import("../../voice/hearing.ts")]);
  const open = () => mic.open(store.microphone(), store.treatment(noise));
  const mic = await Microphone.make({ level, ended: () => void open().catch(() => {}), plain: store.setPlainNoise });
  try {
    await open();
  } catch (error) {
    mic.close();
    throw error;
  }
  const hearing = play ? new Hearing(store.outputVolume) : null;
  hearing?.useSpeaker(store.speaker());
  hearing?.add("test", mic.track);
  const stopFollowing = createRoot((dispose) => {
    createEffect(() => {
      const thresholdDb = store.gateThreshold();
      mic.obey({ gate: thresholdDb !== null && thresholdDb <= store.LOWEST_DB ? "open" : "auto", thresholdDb, volume: store.inputVolume() });
      hearing?.adjust();
    });
    return dispose;
  });
  return () => {
    stopFollowing();
    hearing?.close();
    mic.close();
  };
}

export async function lookThroughCamera(): Promise<MediaStream> {
  return (await loadDevices()).openCamera(store.camera(), store.blur());
}

export async function devices(): Promise<import("../../voice/devices.ts").Devices> {
  return (await loadDevices()).listDevices();
}

export async function onDevices(changed: () => void): Promise<() => void> {
  return (await loadDevices().catch(() => null))?.onDevices(changed) ?? (() => {});
}
