import { afterEach, expect, test, vi } from "vitest";
import { keepPlaying, resumeAudio } from "./resume.ts";

afterEach(() => vi.unstubAllGlobals());

test.each(["suspended", "interrupted"])("a click resumes a context that is %s, until it is released", (state) => {
  vi.stubGlobal("document", new EventTarget());
  const resume = vi.fn(() => Promise.reject(new Error("not allowed")));
  const release = keepPlaying({ state, resume } as unknown as AudioContext);
  document.dispatchEvent(new Event("click"));
  expect(resume).toHaveBeenCalledOnce();
  expect(resumeAudio()).toBe(true);
  release();
  expect(resumeAudio()).toBe(false);
});
