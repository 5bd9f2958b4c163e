// @vitest-environment happy-dom
// A test of the camera never leaves it on.
import { render } from "solid-js/web";
import { expect, test, vi } from "vitest";
import { Preview } from "../src/parts/voice/Preview.tsx";

const lookThroughCamera = vi.hoisted(() => vi.fn<() => Promise<MediaStream>>());
vi.mock("../src/actions/voice/devices.ts", () => ({ lookThroughCamera }));

const settle = () =>
  new Promise((resolve) => {
    setTimeout(resolve);
  });

test.each([
  ["after a double-click", 2, true],
  ["before the camera has opened", 1, false],
])("closing the settings %s turns the camera off", async (_, clicks, waits) => {
  let openCameras = 0;
  lookThroughCamera.mockImplementation(() => {
    openCameras += 1;
    return Promise.resolve(
      Object.assign(new MediaStream(), { getTracks: () => [{ stop: () => (openCameras -= 1) }], getVideoTracks: () => [] }),
    );
  });
  const close = render(() => <Preview onSeen={() => {}} />, document.body);
  for (let i = 0; i < clicks; i += 1) document.querySelector("button")?.click();
  expect(openCameras).toBe(1);
  if (waits) await settle();
  close();
  await settle();
  expect(openCameras).toBe(0);
});
