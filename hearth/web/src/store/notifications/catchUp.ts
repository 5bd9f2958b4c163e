// Whether the user is going through the unread conversations. No other conversation is shown meanwhile.
import { createLayoutSignal } from "../shell/place.ts";

export const [isCatchingUp, setCatchingUp] = createLayoutSignal<boolean>(false);
