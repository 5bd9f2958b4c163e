// A number of seconds that counts down by itself.
import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";
import { serverNow } from "../core/time/serverClock.ts";

/** Return the seconds that are left until a time in milliseconds since 1970; 0 once it is over. */
export function secondsLeft(until: Accessor<number>): Accessor<number> {
  const left = () => Math.max(0, Math.ceil((until() - serverNow()) / 1000));
  const [seconds, setSeconds] = createSignal(left());
  createEffect(() => {
    setSeconds(left());
    if (!left()) return;
    const timer = setInterval(() => {
      setSeconds(left());
      if (!left()) clearInterval(timer);
    }, 1000);
    onCleanup(() => clearInterval(timer));
  });
  return seconds;
}
