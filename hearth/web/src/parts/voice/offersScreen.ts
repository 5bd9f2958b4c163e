// Decides whether a call's controls include screen sharing.
import { touch } from "../../ui/media.ts";

/** Phones and tablets can't share a screen. On computers the button stays, and explains what is missing. */
export const offersScreen = (): boolean => !touch() || navigator.mediaDevices?.getDisplayMedia !== undefined;
