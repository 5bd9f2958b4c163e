// Microphones, speakers and cameras: their names, and why one cannot be opened.
import { texts } from "./index.ts";

export const voiceDevices = texts("voiceDevices", {
  blocked: {
    microphone: "The microphone is blocked.",
    camera: "The camera is blocked.",
    screen: "Screen sharing is blocked.",
    way: "Click the icon next to the address, allow access, and try again.",
  },
  busy: {
    microphone: "Another program is using the microphone.",
    camera: "Another program is using the camera.",
    screen: "This screen can't be shared right now.",
    way: "Close the other program, or choose another device in the voice settings.",
  },
  missing: {
    microphone: "No microphone found.",
    camera: "No camera found.",
    screen: "There is nothing to share.",
    way: "Connect one, or choose another device in the voice settings.",
  },
  failed: {
    microphone: "The microphone couldn't be opened: {reason}.",
    camera: "The camera couldn't be opened: {reason}.",
    screen: "The screen couldn't be shared: {reason}.",
    way: "Try again, or use another browser.",
  },
  unknown: "unknown error",
  names: { microphone: "Microphone {number}", speaker: "Speaker {number}", camera: "Camera {number}" },
});
