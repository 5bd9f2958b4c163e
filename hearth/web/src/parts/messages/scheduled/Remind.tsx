// Sets a reminder for a message.
import type { JSX } from "solid-js";
import { save } from "../../../actions/messages/saved.ts";
import { stampWithin } from "../../../core/time/time.ts";
import type { Id } from "../../../core/api/types.ts";
import { later } from "../../../i18n/later.ts";
import { today } from "../../../store/time/clock.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { PickTime } from "./PickTime.tsx";

const text = later.remind;

export function Remind(props: { message: { id: Id; channel_id: Id }; onClose: () => void }): JSX.Element {
  const set = async (at: number) => {
    const done = await attempt(() => save(props.message, at));
    if (done) say(text.set({ time: stampWithin(at, today()) }));
    return done;
  };
  return <PickTime title={text.title} intro={text.intro} action={text.action} set={set} onClose={props.onClose} />;
}
