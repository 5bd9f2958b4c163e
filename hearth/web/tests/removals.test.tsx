// @vitest-environment happy-dom
// Someone who is removed from a group learns of it on any page.
import { render, screen } from "@solidjs/testing-library";
import { expect, test } from "vitest";
import { tellOfRemovals } from "../src/parts/guilds/removals.ts";
import { leaving } from "../src/store/shell/place.ts";
import { Toasts } from "../src/ui/toast.tsx";
import { bob, GROUP, logIn, NEW, receive } from "./support/session.ts";

test("losing a group gives a notice, and leaving one doesn't", async () => {
  // happy-dom has no popovers.
  Object.assign(HTMLElement.prototype, { showPopover() {}, hidePopover() {} });
  logIn();
  receive("CHANNEL_CREATE", { id: NEW, type: 3, name: "Potters", recipients: [bob] });
  render(() => {
    tellOfRemovals();
    return <Toasts />;
  });
  leaving(GROUP);
  receive("CHANNEL_DELETE", { id: GROUP, type: 3 });
  receive("CHANNEL_DELETE", { id: NEW, type: 3 });
  const notices = await screen.findAllByText(/no longer in/);
  expect(notices.map((notice) => notice.textContent)).toEqual(["You're no longer in Potters"]);
});
