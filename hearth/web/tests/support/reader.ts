// Loads the date modules as a reader with certain browser languages and choices gets them.
import { onTestFinished, vi } from "vitest";
import type { Formats } from "../../src/core/time/time.ts";

/** `language` is the one chosen in the settings. */
export async function reader(languages: string[], formats: Formats = {}, language?: string) {
  vi.stubGlobal("navigator", { languages });
  vi.stubGlobal("localStorage", { getItem: () => JSON.stringify(language ?? null) });
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.resetModules();
  const time = await import("../../src/core/time/time.ts");
  time.followFormats(() => formats);
  return { ...time, ...(await import("../../src/core/time/fields.ts")), ...(await import("../../src/core/time/parse.ts")) };
}
