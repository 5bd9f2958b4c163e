// Whether pocket mode is on.
import { createSignal } from "solid-js";

export const [isInPocket, setInPocket] = createSignal(false);
