// @vitest-environment happy-dom
// An invite has a QR code only if another device can open it.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, expect, test } from "vitest";
import { InviteCode } from "../src/parts/guilds/sharing.tsx";

afterEach(cleanup);

test.each([
  ["localhost:8080", "note"],
  ["127.0.0.1", "note"],
  ["[::1]:8080", "note"],
  ["192.168.1.4", "img"],
  ["127.example.org", "img"],
])("an invite to %s shows the %s", (host, role) => {
  render(() => <InviteCode invite={{ code: "abc", link: `http://${host}/invite/abc` }} />);
  expect(["note", "img"].filter((name) => screen.queryByRole(name))).toEqual([role]);
});
