import { afterEach, expect, test, vi } from "vitest";

async function load(stored: Record<string, unknown>, isPhone = false): Promise<typeof import("./voiceDevice.ts")> {
  vi.resetModules();
  vi.stubGlobal("matchMedia", () => ({ matches: isPhone }));
  vi.stubGlobal("localStorage", { getItem: (key: string) => JSON.stringify(stored[key.replace("hearth.voice.", "")]) ?? null });
  return import("./voiceDevice.ts");
}

afterEach(() => {
  vi.unstubAllGlobals();
});

test.each([
  [undefined, "strong", "browser"],
  ["browser", "browser", "browser"],
  ["strong", "strong", "strong"],
  ["none", "none", "none"],
  [true, "browser", "browser"],
  [false, "none", "none"],
])("stored noise suppression %s is %s on a computer and %s on a phone", async (noise, computer, phone) => {
  expect((await load({ noise })).treatment().noise).toBe(computer);
  expect((await load({ noise }, true)).treatment().noise).toBe(phone);
});

test("music mode sends everything unfiltered, and keeps the settings for speech", async () => {
  const device = await load({ noise: "strong", threshold: -40, music: true });
  expect([device.treatment(), device.gateThreshold()]).toEqual([{ echo: true, noise: "none", gain: false }, -80]);
  device.setMusic(false);
  expect([device.treatment(), device.gateThreshold()]).toEqual([{ echo: true, noise: "strong", gain: true }, -40]);
});
