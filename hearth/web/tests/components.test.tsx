// @vitest-environment happy-dom
// Single components with the real stores and a scripted server. Whatever needs layout belongs in a browser test.
import { cleanup, configure, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import ScheduledLine from "../src/parts/messages/composer/ScheduledLine.tsx";
import { AddGuild } from "../src/parts/guilds/AddGuild.tsx";
import { Embeds } from "../src/parts/messages/embeds/Embeds.tsx";
import { Markdown } from "../src/parts/messages/markup/Markdown.tsx";
import { CommandForm } from "../src/parts/bots/commands/CommandForm.tsx";
import { LimitNotice, PausedNotice } from "../src/parts/voice/room/StreamDetails.tsx";
import type { Entry } from "../src/core/bots/commands.ts";
import { setCommandDraft } from "../src/store/bots/commands.ts";
import Console from "../src/views/console/Console.tsx";
import { connectionIs, session } from "../src/store/users/session.ts";
import { statusOf } from "../src/store/users/users.ts";
import * as toasts from "../src/ui/toast.tsx";
import { logIn, M1, message, receive, storedChannel, TEXT } from "./support/session.ts";

// Lazy imports are compiled on first use, which is slow on a busy machine.
configure({ asyncUtilTimeout: 30_000 });

const server = vi.fn<(url: string) => Promise<Response>>();
const respond = (body: object, status = 200) => server.mockResolvedValueOnce(new Response(JSON.stringify(body), { status }));
const requestedPaths = () => server.mock.calls.map(([url]) => url.split("?")[0]);

beforeEach(() => {
  vi.stubGlobal("fetch", server.mockReset());
  logIn();
  connectionIs("ready");
});

afterEach(async () => {
  cleanup();
  await vi.dynamicImportSettled();
  vi.restoreAllMocks();
});

test("emoji names are displayed as emoji, except in code and inside words", async () => {
  const embed = { title: ":fire: Down", fields: [{ name: ":bell: Host", value: "fe:ab:01" }] };
  const { container } = render(() => [<Markdown text=":x: ping `:x:`" />, <Embeds list={[embed]} />]);
  await screen.findByText(/🔥/);
  for (const text of ["❌ ping :x:", "🔥 Down", "🔔 Host", "fe:ab:01"]) expect(container.textContent).toContain(text);
});

test("only a new failure of a scheduled message shows a toast", async () => {
  const say = vi.spyOn(toasts, "say");
  const failure = (id: string) => ({ id, channel_id: TEXT, scheduled_at: "2020", error: { code: 50013, message: "Missing Permissions" } });
  respond([failure("1")]);
  render(() => <ScheduledLine channelId={TEXT} />);
  await screen.findByRole("button", { name: "1 scheduled message wasn't sent" });
  expect(say).not.toHaveBeenCalled();
  receive("SCHEDULED_MESSAGE_REFUSED", failure("2"));
  expect(say).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("A scheduled message wasn't sent."), true);
});

test("an invite to another server opens there, and this server never sees its code", () => {
  const open = vi.spyOn(window, "open").mockReturnValue(null);
  const invite = "http://hearth.test/invite/chess";
  render(() => <AddGuild onClose={() => {}} />);
  fireEvent.input(screen.getByLabelText(/invite link/i), { target: { value: invite } });
  fireEvent.click(screen.getByRole("button", { name: "Open invite" }));
  expect(open.mock.calls.map(([url]) => String(url))).toEqual([invite]);
  expect(requestedPaths().join()).not.toContain("chess");
});

test("the join dialog recognizes a local invite under Discord's host", async () => {
  respond([]);
  respond({ code: "local" });
  render(() => <AddGuild onClose={() => {}} />);
  fireEvent.input(screen.getByRole("textbox"), { target: { value: "discord.gg/local" } });
  expect(screen.queryByRole("button", { name: /^Join/ })).toBeNull();
  await screen.findByRole("button", { name: /^Join/ });
  expect(requestedPaths().at(-1)).toMatch(/invites\/local$/);
});

test("a stranger's status returns when a message reopens the DM", async () => {
  const user = { id: "777", username: "stranger" };
  receive("CHANNEL_CREATE", { id: "778", type: 1, recipients: [user] });
  await import("../src/actions/users/strangers.ts");
  receive("PRESENCE_UPDATE", { user, status: "offline" });
  server.mockImplementation(() => Promise.resolve(Response.json([{ user, status: "idle" }])));
  receive("MESSAGE_CREATE", { ...message(M1), channel_id: "778", guild_id: undefined });
  await expect.poll(() => statusOf(user.id), { timeout: 30_000 }).toBe("idle");
});

test("a command refuses a file of the wrong type when it is chosen", () => {
  const options = [{ name: "report", type: 11, description: "A report", file_types: [".pdf"] }];
  const entry = { command: { id: "2", version: "2" }, botId: "1", name: "file", label: "file", options } as Entry;
  setCommandDraft(TEXT, { entry, fields: new Map(), errors: new Map() });
  const { container } = render(() => <CommandForm channel={storedChannel(TEXT)} entry={entry} usable={[entry]} onClose={() => {}} />);
  const choose = (name: string) => fireEvent.change(container.querySelector("[type=file]") as Element, { target: { files: [new File([], name)] } });
  choose("notes.txt");
  expect(container.querySelector("[aria-invalid]")).not.toBeNull();
  choose("notes.pdf");
  expect(container.querySelector("[aria-invalid]")).toBeNull();
});

test("the console's menu counts the alerts", () => {
  server.mockReturnValue(new Promise(() => {}));
  receive("USER_UPDATE", { ...session.me, operator: true });
  render(() => <Console />);
  const link = screen.getByRole("link", { name: "Overview" });
  receive("SERVER_ALERTS_UPDATE", { alerts: [{ key: "disk", text: "", remedy: "", since: "2027" }] });
  expect([link.textContent, link.getAttribute("aria-description")]).toEqual(["Overview 1", "1 alert"]);
});

test.each([
  [{ limit: "sender_cpu" }, true, "Limited by your CPU"],
  [{ limit: "sender_upload" }, false, "Limited by the streamer's upload speed"],
  [{ limit: "server_upload" }, true, "Limited by the server's upload speed"],
  [{ limit: "viewer_link", paused: true }, false, "Video paused Limited by your connection"],
] as const)("a stream explains %o", (details, isOwn, notice) => {
  render(() => [<PausedNotice details={details} />, <LimitNotice details={details} isOwn={isOwn} />]);
  expect(screen.getByRole("status").textContent.trim()).toBe(notice);
});
