// The question before an age-restricted channel.
import { texts } from "./index.ts";

export const ageGate = texts("ageGate", {
  title: "Age-restricted channel",
  question: "This channel may contain adult content. Continue only if you're 18 or older.",
  confirm: "Continue",
  back: "Go back",
  reveal: "I'm 18 or older",
  thread: "Age-restricted thread",
  hidden: "Message in an age-restricted channel",
});
