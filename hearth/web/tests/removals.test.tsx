// @vitest-environment happy-dom
// Someone who loses a group, a community or an edited role learns of it on any page.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, expect, test } from "vitest";
import type { Role } from "../src/core/api/types.ts";
import { tellOfRemovals } from "../src/parts/guilds/removals.ts";
import { edit } from "../src/parts/guilds/roles/roleDrafts.ts";
import { rolesOf } from "../src/store/guilds/guilds.ts";
import { leaving } from "../src/store/shell/place.ts";
import { Toasts } from "../src/ui/toast.tsx";
import { bob, GROUP, GUILD, logIn, NEW, receive } from "./support/session.ts";

afterEach(cleanup);

// happy-dom has no popovers.
Object.assign(HTMLElement.prototype, { showPopover() {}, hidePopover() {} });

test("losing a group gives a notice, and leaving one doesn't", async () => {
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

// A more urgent banner can hide the moderation notice.
test.each([
  ["kicked", "new invite"],
  ["banned", "unbans you"],
  ["deleted", "Nobody can open"],
])("losing a community has a toast: %s", (removal, words) => {
  logIn();
  const { container } = render(() => {
    tellOfRemovals();
    return <Toasts />;
  });
  receive("GUILD_DELETE", { id: GUILD, removal });
  expect(container.textContent).toContain(words);
});

test("the deletion of a role with unsaved changes is explained, unless it was the user's own", () => {
  logIn();
  const { container } = render(() => <Toasts />);
  leaving("902");
  for (const [id, name] of [
    ["901", "Glazers"],
    ["902", "Throwers"],
  ] as const) {
    const role = { ...(rolesOf(GUILD)[0] as Role), id, name };
    receive("GUILD_ROLE_CREATE", { guild_id: GUILD, role });
    edit(GUILD, role, { name: "Painters" });
    receive("GUILD_ROLE_DELETE", { guild_id: GUILD, role_id: id });
  }
  expect(container.textContent).toContain("Someone deleted the role Glazers.");
  expect(container.textContent).not.toContain("Throwers");
});
