import { expect, test } from "vitest";
import { screenOptions, why } from "./devices.ts";

test("each failure has a name and a way out", () => {
  expect(why("NotAllowedError", "microphone")).toMatchObject({ text: "Microphone access is blocked.", again: true });
  expect(why("NotReadableError", "camera").text).toBe("Another app is using your camera.");
  expect(why("NotFoundError", "microphone").text).toBe("No microphone found.");
  expect(why("OddError", "screen").text).toContain("OddError");
});

test("a shared screen never sends the call's own voices back", () => {
  for (const restrictOwnAudio of [true, undefined]) {
    const { audio, systemAudio } = screenOptions({ restrictOwnAudio });
    expect(audio.restrictOwnAudio).toBe(true);
    expect(systemAudio).toBe(restrictOwnAudio ? "include" : "exclude");
  }
});
