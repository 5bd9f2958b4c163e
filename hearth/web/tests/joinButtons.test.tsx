// @vitest-environment happy-dom
// Joining voice by touch: the microphone is as the button says.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, expect, test, vi } from "vitest";
import { leave, setMuted } from "../src/actions/voice/voice.ts";
import { JoinButtons } from "../src/parts/voice/room/JoinButtons.tsx";
import { own } from "../src/store/voice/voice.ts";
import * as media from "../src/ui/media.ts";
import { logIn, storedChannel, VOICE } from "./support/session.ts";

afterEach(async () => {
  cleanup();
  leave();
  vi.restoreAllMocks();
  await vi.dynamicImportSettled();
});

test.each([
  { touch: true, before: false, name: "Join voice", after: false },
  { touch: true, before: false, name: "Join muted", after: true },
  { touch: true, before: true, name: "Join muted", after: true },
  { touch: true, before: true, name: "Join unmuted", after: false },
  { touch: false, before: true, name: "Join voice", after: true },
])("$name (touch: $touch, muted: $before)", ({ touch, before, name, after }) => {
  vi.spyOn(media, "touch").mockReturnValue(touch);
  logIn();
  setMuted(before);
  render(() => <JoinButtons channel={{ ...storedChannel(VOICE), voice_encryption: "off" }} />);
  fireEvent.click(screen.getByRole("button", { name }));
  expect([own.channelId, own.selfMute]).toEqual([VOICE, after]);
});
