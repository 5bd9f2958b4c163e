// Watching and hearing in a call: full screen, the floating video, devices and stream quality.
import { texts } from "./index.ts";

export const call = texts("call", {
  watch: "Watch {name}'s live stream",
  hideChat: "Hide chat",
  fullScreen: "Full screen",
  exitFullScreen: "Exit full screen",
  streamVolume: "Stream volume",
  muteStream: "Mute stream",
  unmuteStream: "Unmute stream",
  percent: "{number}%",
  audioBlocked: "Your browser paused the call's audio.",
  enableAudio: "Enable audio",
  floating: {
    label: "Floating video",
    open: "{name}: return to call",
    move: "Move to next corner",
    close: "Hide video",
  },
  volume: { inputs: "Input volume", outputs: "Output volume" },
  menu: {
    all: "Call options",
    inputs: "Input device",
    outputs: "Output device",
    cameras: "Video device",
    share: "What are you sharing?",
    stream: "Stream quality",
  },
  defaultDevice: "Default",
  unplugged: "Your device is unplugged",
  settings: "Voice settings",
  stream: {
    game: "Game",
    text: "Text",
    notes: { game: "Smoother", text: "Sharper" },
    resolution: "Resolution",
    frameRate: "Frame rate",
    height: "{height}p",
    source: "Source",
    fps: "{number} FPS",
    change: "Change window",
  },
});
