// Voice messages: record, upload as a file, and send.
import type { Id } from "../../../core/api/types.ts";
import type { SentFile } from "../../../store/messages/outbox.ts";
import { echo, gain, microphone, noise } from "../../../store/voice/voiceDevice.ts";
import type { Recorded, Recorder } from "../../../voice/recorder.ts";
import { upload } from "./uploads.ts";

export type { Recorded, Recorder };

/** Start to record. `full` is called once the longest length is reached. Throws without a microphone. */
export async function record(told: (seconds: number, levels: number[]) => void, full: () => void): Promise<Recorder> {
  const { LONGEST_S, Recorder } = await import("../../../voice/recorder.ts");
  let over = false;
  return Recorder.begin(microphone(), { echo: echo(), noise: noise(), gain: gain() }, (seconds, levels) => {
    told(seconds, levels);
    if (over || seconds < LONGEST_S) return;
    over = true;
    full();
  });
}

/** Upload a recording; return the file for a message. */
export async function sendRecorded(channelId: Id, recorded: Recorded): Promise<SentFile> {
  const { file, seconds, waveform } = recorded;
  const uploaded = await upload(channelId, file, () => {}, new AbortController().signal);
  return { uploaded, filename: file.name, spoken: { seconds, waveform } };
}
