// Records voice messages.
import { chosenNoise, microphone, treatment } from "../../../store/voice/voiceDevice.ts";
import type { Recorded, Recorder } from "../../../voice/recorder.ts";

export type { Recorded, Recorder };

/** Start to record. `full` is called once the longest length is reached. Throws without a microphone. */
export async function record(told: (seconds: number, levels: number[]) => void, full: () => void): Promise<Recorder> {
  const { LONGEST_S, Recorder } = await import("../../../voice/recorder.ts");
  let over = false;
  // Unless the user asks for strong suppression, only calls download its model.
  return Recorder.begin(microphone(), treatment(chosenNoise() ?? "browser"), (seconds, levels) => {
    told(seconds, levels);
    if (over || seconds < LONGEST_S) return;
    over = true;
    full();
  });
}
