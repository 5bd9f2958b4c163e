// @vitest-environment happy-dom
// Members know what crosses the Discord bridge, and the owner sees what holds it up.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { send } from "../src/actions/messages/send.ts";
import AudienceBanners from "../src/parts/community/AudienceBanners.tsx";
import { PublicNotice } from "../src/parts/community/archive/PublicNotice.tsx";
import { findCandidates } from "../src/parts/messages/editor/candidates.ts";
import { MessageBody } from "../src/parts/messages/MessageBody.tsx";
import { dropQuestion, question } from "../src/parts/shell/dialogs.ts";
import { AppMark } from "../src/parts/users/Face.tsx";
import { connectionIs } from "../src/store/users/session.ts";
import Bridge from "../src/views/imports/bridge/Bridge.tsx";
import {
  ann,
  bob,
  channel,
  GUILD,
  loadHistory,
  logIn,
  M1,
  message,
  NEW,
  receive,
  storedChannel,
  TEXT,
  thread,
} from "./support/session.ts";

const setBridged = (on: boolean) => receive("CHANNEL_UPDATE", channel(TEXT, { bridged: on || undefined }));
const eventually = (check: () => unknown) => vi.waitFor(check, 30_000);

let bodies: unknown[];
let reply: object;
let status: number;

beforeEach(() => {
  [bodies, reply, status] = [[], { enabled: true }, 200];
  vi.stubGlobal("fetch", (_: string, { body }: { body?: string }) => {
    if (body) bodies.push(JSON.parse(body));
    return Promise.resolve(Response.json(reply, { status: body ? status : 200 }));
  });
  logIn();
  connectionIs("ready");
});

afterEach(async () => {
  cleanup();
  await vi.dynamicImportSettled();
});

test.each([11, 12])("a thread of type %i has its parent's notice only if it is public", (type) => {
  receive("THREAD_CREATE", thread(NEW, { type }));
  const { container } = render(() => <AudienceBanners channel={storedChannel(NEW)} />);
  setBridged(true);
  expect(container.textContent.includes("also go to Discord")).toBe(type === 11);
  setBridged(false);
  expect(container.textContent).toBe("");
});

test("writers see the notice before its controls have loaded", () => {
  setBridged(true);
  const { container } = render(() => <PublicNotice channel={storedChannel(TEXT)} />);
  expect(container.textContent).toContain("also go to Discord");
});

test.each([true, false])("a queued message crosses only if it had the notice: %s", async (noticed) => {
  reply = message(M1);
  setBridged(noticed);
  send(TEXT, { content: "hi" });
  setBridged(true);
  await eventually(() => expect(bodies).toMatchObject([{ bridge_consent: noticed }]));
});

test("a failed opt-out doesn't look saved", async () => {
  setBridged(true);
  const { container } = render(() => <AudienceBanners channel={storedChannel(TEXT)} />);
  fireEvent.click(screen.getByRole("button", { name: "Change" }));
  const toggle = screen.getByRole<HTMLInputElement>("switch");
  status = 400;
  fireEvent.click(toggle);
  await eventually(() => expect(toggle.checked).toBe(true));
  expect(container.textContent).toContain("also go to Discord");
  status = 200;
  fireEvent.click(toggle);
  await eventually(() => expect(container.textContent).toContain("Your messages stay here"));
});

test("only its author learns that a message didn't cross", async () => {
  const show = (author: object, bridge: string) =>
    render(() => <MessageBody id={M1} name="" channel={storedChannel(TEXT)} message={message(M1, { author, bridge })} />)
      .container;
  const [others, inbound, own] = [show(bob, "rejected"), show(ann, "inbound"), show(ann, "rejected")];
  await eventually(() => expect(own.textContent).toContain("Not sent to Discord"));
  expect([others.textContent, inbound.textContent]).toEqual(["hello", "hello"]);
});

test("a claimed author's message from Discord is marked", () => {
  expect(render(() => <AppMark message={message(M1, { bridge: "inbound" })} />).container.textContent).toBe("Discord");
});

test("authors who are still on Discord can be mentioned while the channel is bridged", () => {
  loadHistory(message(M1, { author: { id: NEW, username: "zoe", imported: true } }));
  const suggest = () =>
    findCandidates({ sigil: "@", query: "zo", from: 0, to: 3 }, { guildId: GUILD, channel: storedChannel(TEXT) }, false);
  expect(suggest()).toEqual([]);
  setBridged(true);
  expect(suggest()).toMatchObject([{ wire: `<@${NEW}>`, note: "Discord · zoe" }]);
});

test("the page names each obstacle, and offers its fix", async () => {
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
  const channels = [
    {
      id: "1",
      name: "a",
      state: "live",
      reason: "unreachable",
      one_sided: [],
      missing_permissions: [],
      queued: 4,
      lag_ms: 7_200_000,
    },
    { id: "2", name: "b", state: "paused", reason: "webhook_deleted", one_sided: [], missing_permissions: ["MANAGE_WEBHOOKS"] },
    { id: "3", name: "c", state: "live", reason: "token_refused", one_sided: [], missing_permissions: [], undeleted: 3 },
    { id: "4", name: "d", state: "off", reason: "restored", one_sided: [], missing_permissions: [], undeleted: 5 },
  ];
  reply = { state: "running", invite_url: "/authorize", gaps: [], active_members: 8, arrived_members: 2, channels };
  const { container } = render(() => <Bridge guildId={GUILD} />);
  await eventually(() => screen.getByRole("button", { name: "Resume" }));
  expect(container.textContent).toMatch(/no live.*2 of 8.*Lag: 2 hours.*Waiting: 4.*moved its webhook.*Manage webhooks/);
  expect(container.textContent).toMatch(/failing.*token.*refuses to delete: 3.*when you resume: 5/);
  expect(screen.getByRole("link").getAttribute("href")).toBe("/authorize");
});

test("channels of one name show their category, in the sidebar's order", async () => {
  receive("CHANNEL_CREATE", channel(M1, { type: 4, name: "Games" }));
  receive("CHANNEL_CREATE", channel(NEW, { parent_id: M1 }));
  const channels = [NEW, TEXT].map((id) => ({ id, name: "chat", state: "live", one_sided: [], missing_permissions: [] }));
  reply = { state: "running", gaps: [], active_members: 0, arrived_members: 0, channels };
  render(() => <Bridge guildId={GUILD} />);
  const rows = await screen.findAllByRole("listitem", {}, { timeout: 30_000 });
  expect(rows.map((row) => row.textContent.includes("Games"))).toEqual([false, true]);
});

test("after a failure, the owner can finish without Discord", async () => {
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
  reply = { state: "finish_failed", gaps: [], active_members: 0, arrived_members: 0, channels: [] };
  render(() => <Bridge guildId={GUILD} />);
  await eventually(() => fireEvent.click(screen.getByRole("button", { name: "Finish" })));
  fireEvent.click(screen.getByRole("switch", { name: "Finish without Discord" }));
  fireEvent.submit(document.querySelector("form") as HTMLElement);
  await eventually(() => expect(bodies).toEqual([{ notice: "", force: true }]));
});

test.each([true, false])("resuming delivers the backlog unless the owner drops it: %s", async (drops) => {
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
  const channels = [{ id: TEXT, name: "a", state: "paused", has_backlog: true, one_sided: ["Eve"], missing_permissions: [] }];
  const gaps = [{ reason: "bridge_dropped", text: "Messages stayed on Discord.", subject: "a", count: 3 }];
  reply = { state: "running", gaps, active_members: 0, arrived_members: 0, channels };
  const { container } = render(() => <Bridge guildId={GUILD} />);
  await eventually(() => fireEvent.click(screen.getByRole("button", { name: "Resume" })));
  expect(container.textContent).toMatch(/only on Discord.*stayed on Discord.*one side only: Eve/);
  const asked = question();
  dropQuestion();
  render(() => asked?.details?.());
  if (drops) fireEvent.click(screen.getByRole("switch"));
  await asked?.run();
  expect(bodies).toEqual([{ enabled: true, drop_backlog: drops }]);
});
