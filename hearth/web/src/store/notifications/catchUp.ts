// Whether the user is going through the unread conversations. No other conversation is shown meanwhile.
import { createSignal } from "solid-js";

export const [isCatchingUp, setCatchingUp] = createSignal(false);
