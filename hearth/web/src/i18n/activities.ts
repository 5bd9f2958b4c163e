// The activities that people and bots show with their names.
import { texts } from "./index.ts";

export const activities = texts("activities", {
  playing: "Playing {name}",
  streaming: "Streaming {name}",
  listening: "Listening to {name}",
  watching: "Watching {name}",
  competing: "Competing in {name}",
});
