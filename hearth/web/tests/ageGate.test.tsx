// @vitest-environment happy-dom
// Each place that displays content of an age-restricted channel elsewhere, before and after the user confirms their age.
import { cleanup, fireEvent, render } from "@solidjs/testing-library";
import type { JSX } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Report } from "../src/core/moderation/cases.ts";
import { MessagePreview } from "../src/parts/messages/markup/Markdown.tsx";
import { firstLine } from "../src/parts/messages/markup/plainText.ts";
import { MessageBody } from "../src/parts/messages/MessageBody.tsx";
import Alert from "../src/parts/moderation/automod/Alert.tsx";
import { GatedQuote } from "../src/parts/moderation/GatedQuote.tsx";
import { Excerpt } from "../src/parts/notifications/inbox/Row.tsx";
import { Header } from "../src/parts/shell/Header.tsx";
import { MessageCard } from "../src/parts/shell/Panel.tsx";
import { channelName } from "../src/store/guilds/channels.ts";
import { Context } from "../src/views/moderation/Reports.tsx";
import {
  channel,
  GUILD,
  logIn,
  M1,
  message,
  NEW,
  receive,
  storedChannel,
  TEXT,
  THREAD,
  thread,
  VOICE,
} from "./support/session.ts";

const SECRET = "explicit";
const postedIn = (channel_id: string, more = {}) =>
  message(M1, { channel_id, content: SECRET, timestamp: "2026-01-01T00:00:00Z", ...more });
const source = { message_reference: { guild_id: GUILD, channel_id: THREAD } };
const forward = postedIn(VOICE, { ...source, content: "", message_snapshots: [{ message: { content: SECRET } }] });
const published = postedIn(VOICE, { ...source, flags: 2 });
const alert = postedIn(VOICE, {
  type: 24,
  content: "",
  embeds: [{ description: SECRET, fields: [{ name: "age_restricted", value: "true" }] }],
});
const quote = { id: M1, author_id: "2", author_name: "bob", content: SECRET, files: [], age_restricted: true };
const report: Partial<Report> = { guild_id: GUILD, names: [], context: [quote] };

const MESSAGES = {
  channel: postedIn(TEXT),
  thread: postedIn(THREAD),
  "unloaded thread": postedIn(NEW),
  forward,
  published,
  alert,
};

const PLACES: Record<string, () => JSX.Element> = {
  "forward in a timeline": () => <MessageBody id={M1} message={forward} channel={storedChannel(VOICE)} name="bob" />,
  "published in a timeline": () => <MessageBody id={M1} message={published} channel={storedChannel(VOICE)} name="bob" />,
  "alert in a timeline": () => <Alert message={alert} guildId={GUILD} />,
  report: () => <Context one={report as Report} />,
  topic: () => <Header title="general" channel={storedChannel(TEXT)} />,
  "thread title": () => <>{channelName(storedChannel(THREAD))}</>,
};
for (const [kind, sample] of Object.entries(MESSAGES)) {
  PLACES[`${kind} in pins or search`] = () => <MessageCard message={sample} />;
  PLACES[`${kind} in the inbox`] = () => <Excerpt message={sample} />;
  PLACES[`${kind} in a link card or reply`] = () => <MessagePreview message={sample} />;
  PLACES[`${kind} in a notification or reminder`] = () => <>{firstLine(sample, GUILD)}</>;
}

beforeEach(() => {
  logIn();
  receive("CHANNEL_UPDATE", channel(TEXT, { nsfw: true, topic: SECRET }));
  receive("THREAD_UPDATE", thread(THREAD, { name: SECRET }));
});

afterEach(async () => {
  cleanup();
  await vi.dynamicImportSettled();
});

test("restricted content appears nowhere before the confirmation, and everywhere after it", async () => {
  const rendered = Object.entries(PLACES).map(([name, place]) => ({ name, element: render(place).container }));
  const revealing = async () => {
    await vi.dynamicImportSettled();
    return rendered.filter(({ element }) => element.innerHTML.includes(SECRET)).map(({ name }) => name);
  };
  expect(await revealing()).toEqual([]);
  fireEvent.click(render(() => <GatedQuote guildId={GUILD}>shown</GatedQuote>).getByRole("button"));
  expect(await revealing()).toEqual(Object.keys(PLACES));
});
