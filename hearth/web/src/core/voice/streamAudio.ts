// Chooses the input device that supplies a stream's audio.

/** The choice of the audio that the browser captures with the screen, even while the companion offers a device. */
export const SCREEN_AUDIO = "screen";

/** Return whether a device carries a program's sound. The companion names these "Hearth stream: <program>". */
export const isCompanionDevice = (label: string): boolean => label.startsWith("Hearth stream");

/** Return the chosen input, or else the companion's. Without either, a stream has the screen's own audio. */
export function findStreamInput<Input extends { id: string; name: string }>(inputs: Input[], choice: string): Input | undefined {
  if (choice === SCREEN_AUDIO) return undefined;
  return inputs.find(({ id }) => id === choice) ?? inputs.find(({ name }) => isCompanionDevice(name));
}
