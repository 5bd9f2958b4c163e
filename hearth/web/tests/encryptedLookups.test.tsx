// @vitest-environment happy-dom
// The text of an encrypted conversation causes no request, wherever it is shown.
import { cleanup, render } from "@solidjs/testing-library";
import { createRoot, type JSX } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { resolveNames } from "../src/actions/messages/editor/mentions.ts";
import * as sessionActions from "../src/actions/users/session.ts";
import type { Message } from "../src/core/api/types.ts";
import { type Node, parse } from "../src/core/messages/markup/markdown.ts";
import { LastLine } from "../src/parts/home/LastLine.tsx";
import { MessageBody } from "../src/parts/messages/MessageBody.tsx";
import { Markdown, MessagePreview } from "../src/parts/messages/markup/Markdown.tsx";
import { QuoteDialog } from "../src/parts/messages/quotes/QuoteDialog.tsx";
import { createServerSearch } from "../src/parts/shell/keyboard/serverSearch.ts";
import { MessageCard } from "../src/parts/shell/Panel.tsx";
import { draft } from "../src/store/messages/outbox.ts";
import { setPlace } from "../src/store/shell/place.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { bob, GROUP, GUILD, loadHistory, logIn, M1, message, receive, ROLE, storedChannel, TEXT } from "./support/session.ts";

const highlight = vi.hoisted(() => vi.fn<() => Promise<null>>(() => Promise.resolve(null)));
vi.mock("../src/parts/messages/markup/highlight.ts", () => ({ highlight }));
const server = vi.fn<(url: string) => Promise<Response>>();

/** A new kind of markup doesn't compile until it has a sample. Answers are cached, so `id` is new each time. */
const samples = (id: number): Record<Node["type"], string> => ({
  text: "plain :tada:",
  bold: "**a**",
  italic: "*a*",
  underline: "__a__",
  strike: "~~a~~",
  spoiler: `||<#${id}1> https://discord.gg/s${id}||`,
  quote: "> a",
  subtext: "-# a",
  heading: "# a",
  list: "- a",
  task: "- [ ] a",
  table: "| a | b |\n| --- | --- |\n| c | d |",
  row: "",
  cell: "",
  code: "`a`",
  math: "$`a^2`$",
  issue: "see #12",
  codeblock: "```rust\nfn a() {}\n```",
  link: [
    `https://discord.gg/i${id}`,
    `[template](https://discord.new/t${id})`,
    `https://discord.com/users/${id}2`,
    `https://discord.com/oauth2/authorize?client_id=${id}3`,
    `https://discord.com/channels/${GUILD}/${id}4`,
    `https://discord.com/events/${GUILD}/5`,
    `https://cdn.discordapp.com/attachments/1/${id}/a.png`,
    "https://media.tenor.com/abc/a.gif",
    `${location.origin}/invite/h${id}`,
    `${location.origin}/channels/${GUILD}/${TEXT}/${id}5`,
    `${location.origin}/channels/${GUILD}/${id}6`,
    `${location.origin}/cdn/attachments/1/${id}7/a.png`,
  ].join(" "),
  user: `<@${id}8>`,
  role: `<@&${ROLE}>`,
  channel: `<#${id}9>`,
  command: "</ping:5>",
  page: "<id:browse>",
  everyone: "@everyone",
  emoji: "<:blob:5>",
  time: "<t:1:R>",
});

let lastId = 700;
const everything = () => Object.values(samples((lastId += 1))).join("\n\n");
const inGroup = (more = {}) => message(M1, { channel_id: GROUP, guild_id: undefined, content: everything(), ...more });
const encrypt = () => receive("CHANNEL_UPDATE", { id: GROUP, type: 3, recipients: [bob], roster: "abc" });

/** Show something, and return all that it has asked for. */
async function requestsOf(show: () => JSX.Element): Promise<unknown[]> {
  const command = vi.spyOn(sessionActions, "command");
  const { baseElement: container } = render(show);
  for (let round = 0; round < 3; round += 1) {
    await vi.dynamicImportSettled();
    await vi.advanceTimersByTimeAsync(2000);
  }
  expect(container.textContent).toContain("plain");
  const sources = [...container.querySelectorAll("[src]")].map((element) => element.getAttribute("src"));
  return [
    ...server.mock.calls.map(([url]) => url),
    ...command.mock.calls,
    ...highlight.mock.calls,
    ...sources.filter((source) => !source?.startsWith("/cdn/emojis/5.")),
  ];
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  vi.stubGlobal(
    "fetch",
    server.mockImplementation(() => Promise.resolve(Response.json({ code: 0 }, { status: 404 }))),
  );
  logIn();
  connectionIs("ready");
  vi.clearAllMocks();
});

afterEach(() => {
  cleanup();
  vi.useRealTimers();
});

test("the samples have every kind of markup", () => {
  const tree = JSON.stringify(parse(everything()));
  expect(Object.keys(samples(1)).filter((type) => !tree.includes(`"type":"${type}"`))).toEqual([]);
});

const PLACES: [string, (shown: Message) => JSX.Element][] = [
  ["the timeline", (shown) => <MessageBody id={M1} message={shown} channel={storedChannel(GROUP)} name="bob" />],
  ["pins and search results", (shown) => <MessageCard message={shown} />],
  ["replies, the inbox and saved messages", (shown) => <MessagePreview message={shown} />],
  ["the dialog for a quote", (shown) => <QuoteDialog message={shown} onClose={() => {}} />],
];

test.each(PLACES)("in %s, only a plain message is looked up", async (_, show) => {
  const plain = inGroup();
  expect(await requestsOf(() => show(plain))).toContain(`/api/v10/channels/${lastId}9`);
  cleanup();
  vi.clearAllMocks();
  encrypt();
  const secret = inGroup();
  expect(await requestsOf(() => show(secret))).toEqual([]);
});

test("a decrypted message isn't looked up, even if the server calls its conversation plain", async () => {
  const secret = inGroup({ sealed: { status: "open", body: {}, signed: "" } });
  expect(await requestsOf(() => <MessagePreview message={secret} guildId={GUILD} />)).toEqual([]);
});

test("a text of unknown origin isn't looked up", async () => {
  const text = everything();
  expect(await requestsOf(() => <Markdown text={text} />)).toEqual([]);
});

test("a draft isn't looked up", async () => {
  encrypt();
  loadHistory(inGroup());
  const text = `@somebody #somewhere ${everything()}`;
  draft(GROUP, text);
  await resolveNames(text, GROUP);
  expect(await requestsOf(() => <LastLine channel={storedChannel(GROUP)} />)).toEqual([]);
});

test("the search box asks the server nothing while an encrypted conversation is open", async () => {
  const type = () =>
    createRoot((dispose) =>
      createServerSearch(() => "kiln")
        .flush()
        .then(dispose),
    );
  setPlace({ guild: null, channel: GROUP, message: null });
  await type();
  expect(server).toHaveBeenCalledOnce();
  encrypt();
  await type();
  expect(server).toHaveBeenCalledOnce();
});
