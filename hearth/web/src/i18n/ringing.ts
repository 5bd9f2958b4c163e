// An incoming call.
import { texts } from "./index.ts";

export const ringing = texts("ringing", {
  label: "{name} is calling you",
  text: "is calling you",
  somebody: "Someone",
  decline: "Decline",
  answer: "Answer",
});
