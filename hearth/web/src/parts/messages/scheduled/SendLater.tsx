// Chooses the time at which the server sends a message.
import { type JSX, onCleanup } from "solid-js";
import { type Planned, schedule } from "../../../actions/messages/scheduled.ts";
import { stamp } from "../../../core/time/time.ts";
import { composer } from "../../../i18n/composer.ts";
import { scheduled as text } from "../../../i18n/scheduled.ts";
import { today } from "../../../store/time/clock.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { PickTime } from "./PickTime.tsx";

/** `onDone` is called once the server has the message, also if the dialog was closed meanwhile. */
export default function SendLater(props: { message: Planned; onDone: (message: Planned) => void; onClose: () => void }): JSX.Element {
  const { message, onDone } = props;
  const closed = new AbortController();
  onCleanup(() => closed.abort());
  const set = async (at: number) => {
    let sent = false;
    await attempt(async () => {
      sent = await schedule(message, at, closed.signal);
    });
    if (!sent) return false;
    say(text.set({ time: stamp(at, today()) }));
    onDone(message);
    // A dialog for another message may be open by now.
    return !closed.signal.aborted;
  };
  return <PickTime title={composer.later} intro={text.intro} action={text.action} set={set} onClose={props.onClose} />;
}
