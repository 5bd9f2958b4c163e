// @vitest-environment happy-dom
// What the forms for recovery codes, disabling an account and temporary invites send and show.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { InvitePeople } from "../src/parts/guilds/InvitePeople.tsx";
import { began, session } from "../src/store/users/session.ts";
import Mfa from "../src/views/users/Mfa.tsx";
import { DisableAccount } from "../src/views/users/OwnData.tsx";
import { ann, logIn, receive, TEXT } from "./support/session.ts";

const PATIENT = { timeout: 30_000 };

/** Answer one route, and return the bodies that it receives. */
function serve(path: string, reply: object): unknown[] {
  const bodies: unknown[] = [];
  vi.stubGlobal("fetch", (url: string, init?: { body: string }) => {
    if (!init || !url.endsWith(path)) return Promise.resolve(Response.json({}, { status: 404 }));
    bodies.push(JSON.parse(init.body));
    return Promise.resolve(Response.json(reply));
  });
  return bodies;
}

function confirmWithPassword(name: string): void {
  fireEvent.click(screen.getByRole("button", { name }));
  const field = screen.getByLabelText<HTMLInputElement>("Current password");
  fireEvent.input(field, { target: { value: "secret" } });
  fireEvent.submit(field.form as HTMLFormElement);
}

beforeEach(() => {
  began("token");
  logIn();
});
afterEach(cleanup);

test("new recovery codes are shown after the password", async () => {
  const bodies = serve("/mfa/codes-verification", { backup_codes: [{ code: "abcd1234" }] });
  receive("USER_UPDATE", { ...ann, mfa_enabled: true });
  render(Mfa);
  confirmWithPassword("Generate new recovery codes");
  await screen.findByText(/abcd.?1234/, {}, PATIENT);
  expect(bodies).toEqual([{ password: "secret", regenerate: true }]);
});

test("an invite can grant temporary membership", async () => {
  const bodies = serve(`${TEXT}/invites`, { code: "abc" });
  render(() => <InvitePeople channelId={TEXT} onClose={() => {}} />);
  fireEvent.click(screen.getByRole("switch", { hidden: true }));
  fireEvent.click(screen.getByRole("button", { name: "Create link", hidden: true }));
  await expect.poll(() => bodies, PATIENT).toMatchObject([{ temporary: false }, { temporary: true }]);
});

test("disabling the account logs out", async () => {
  const bodies = serve("/users/@me/disable", {});
  render(DisableAccount);
  expect(session.phase).toBe("in");
  confirmWithPassword("Disable account");
  await expect.poll(() => session.phase, PATIENT).toBe("out");
  expect(bodies).toEqual([{ password: "secret" }]);
});
