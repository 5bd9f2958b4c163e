// The AudioContext for a microphone.

const SAMPLE_RATE = 48_000;

/** Return an AudioContext with the sample rate of calls. Firefox opens microphones only at their own rate. It is
 * recognized by a constraint that it lacks. */
export function microphoneContext(): AudioContext {
  const canResample = navigator.mediaDevices?.getSupportedConstraints().sampleRate ?? false;
  return new AudioContext({ latencyHint: "interactive", ...(canResample ? { sampleRate: SAMPLE_RATE } : {}) });
}
