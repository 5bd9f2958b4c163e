// Decides whether GIFs play by themselves on this device.
import { gifAutoplay } from "../../../store/shell/prefs.ts";
import { media } from "../../../ui/media.ts";

const reducedMotion = media("(prefers-reduced-motion: reduce)");

export const autoplaysGifs = (): boolean => gifAutoplay() ?? !reducedMotion();
