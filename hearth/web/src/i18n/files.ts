// Texts of attachments, embeds and the picture viewer.
import { texts } from "./index.ts";

export const files = texts("files", {
  download: "Download",
  spoiler: "Spoiler: {name}",
  show: "Show",
  open: "Open {name}",
  noPlay: "Your browser can't play this file. Download it to open it.",
  viewer: "Images",
  previous: "Previous image",
  next: "Next image",
  zoomIn: "Zoom in",
  zoomOut: "Fit to screen",
  save: "Save image",
  saving: {
    title: "Save file",
    loading: "Downloading…",
    ready: "Your file is ready.",
    failed: "The app couldn't save this file. Try again, or use Safari.",
    action: "Save",
    copyLink: "Copy link",
  },
  position: "{at} of {count}",
  jump: "Jump to message",
  embed: "Embed",
  hiddenPreview: "Spoiler. Reveal preview.",
  pictureFrom: "Image from {host}",
  voice: {
    label: "Voice message, {time}",
    play: "Play",
    pause: "Pause",
    position: "Position",
    at: "{at} of {time}",
    broken: "can't be played here",
    speed: "Speed: {speed} times",
  },
});
