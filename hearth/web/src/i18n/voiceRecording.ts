// Texts of the recorder for voice messages.
import { texts } from "./index.ts";

export const voiceRecording = texts("voiceRecording", {
  label: "Voice message",
  recording: "Recording",
  discard: "Discard",
  stop: "Stop and listen",
  send: "Send voice message",
  sending: "Sending…",
});
