// A poll's answers as the reader sees them.
import { answerMs } from "../../../core/messages/pollTimes.ts";
import { dayAndTime } from "../../../core/time/time.ts";
import { today } from "../../../store/time/clock.ts";

/** Return an answer's text, or its time in the reader's zone. */
export function answerText(text: string | undefined): string | undefined {
  const ms = answerMs(text);
  return ms === undefined ? text : dayAndTime(ms, today());
}
