// Microphones, speakers and cameras: their names, and why one cannot be opened.
import { texts } from "./index.ts";

export const voiceDevices = texts("voiceDevices", {
  blocked: {
    microphone: "Microphone access is blocked.",
    camera: "Camera access is blocked.",
    screen: "Screen sharing is blocked.",
    way: "Click the icon in the address bar, allow access, and try again.",
  },
  busy: {
    microphone: "Another app is using your microphone.",
    camera: "Another app is using your camera.",
    screen: "This screen can't be shared right now.",
    way: "Close the other app, or choose another device in the voice settings.",
  },
  missing: {
    microphone: "No microphone found.",
    camera: "No camera found.",
    screen: "There is nothing to share.",
    way: "Connect one, or choose another device in the voice settings.",
  },
  failed: {
    microphone: "Couldn't access your microphone: {reason}.",
    camera: "Couldn't access your camera: {reason}.",
    screen: "Couldn't share your screen: {reason}.",
    way: "Try again, or use another browser.",
  },
  pending: { text: "Waiting for your microphone.", way: "If your browser asks for access, allow it." },
  interrupted: { text: "Your device has turned off the microphone.", way: "Check its mute switch, and end other calls or recordings." },
  soundLeftOut: "Sharing without sound, because the others would hear themselves on this system. To include sound, share a browser tab.",
  streamInput: {
    live: "Viewers hear {device}, even while you're muted.",
    blocked: "Viewers don't hear {device} while you aren't allowed to speak.",
    failed: "Couldn't use {device} for your stream's audio.",
    isDefault: "Can't stream {device} while it's your system's default input. Make your microphone the default, and choose {device} again.",
    disconnected: "{device} was disconnected, so your stream no longer has its audio.",
  },
  unknown: "unknown error",
  names: { microphone: "Microphone {number}", speaker: "Speaker {number}", camera: "Camera {number}" },
});
