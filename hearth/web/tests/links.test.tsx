// @vitest-environment happy-dom
// Links to this server's objects: expired ones, and those under Discord's hosts.
import { cleanup, configure, fireEvent, render, screen, waitFor } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { watchSharedUrls } from "../src/actions/messages/media/fileUrls.ts";
import { channels } from "../src/store/guilds/channels.ts";
import { Embeds } from "../src/parts/messages/embeds/Embeds.tsx";
import { Link, Markdown } from "../src/parts/messages/markup/Markdown.tsx";
import { shownProfile } from "../src/parts/users/profile.ts";
import { publicOrigin } from "../src/store/shell/origins.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { GUILD, logIn, M1, message, NEW, ready, receive, TEXT, thread } from "./support/session.ts";

configure({ asyncUtilTimeout: 30_000 });

const replies = new Map<string, object>();
const path = (id: number, expiry = "fffffffff") => `/cdn/attachments/1/${id}/a.png?ex=${expiry}&is=1&hm=ab`;
const expired = (id: number) => location.origin + path(id, "60000000");
const href = (name: string) => screen.getByText(name).getAttribute("href");

function refreshes(original: string, refreshed: string): void {
  replies.set("/attachments/refresh-urls", { refreshed_urls: [{ original, refreshed: location.origin + refreshed }] });
}

beforeEach(() => {
  replies.clear();
  vi.stubGlobal("fetch", (url: string) => {
    const reply = replies.get(url.replace("/api/v10", ""));
    return Promise.resolve(Response.json(reply ?? {}, { status: reply ? 200 : 404 }));
  });
  logIn();
  connectionIs("ready");
});

afterEach(cleanup);

test.each([
  ["https://discord.gg/aa?event=5", "/invites/aa", "/invite/aa?event=5"],
  ["https://discordapp.com/invite/bb/", "/invites/bb", "/invite/bb"],
  ["https://discord.new/cc", "/guilds/templates/cc", "/template/cc"],
  ["https://discord.com/oauth2/authorize?client_id=77", "/users/77", "/oauth2/authorize?client_id=77"],
  [`https://discord.com/events/${GUILD}/5`, "", `/events/${GUILD}/5`],
])("%s opens here", async (url, lookup, target) => {
  replies.set(lookup, { id: "77", username: "bot", bot: true });
  render(() => [<Link url="https://discord.gg/other">foreign</Link>, <Link url={url}>local</Link>]);
  await waitFor(() => expect(href("local")).toBe(target));
  expect(href("foreign")).toBe("https://discord.gg/other");
});

const hrefs = () => screen.getAllByRole("link").map((link) => link.getAttribute("href"));

test.each(["https://discord.com", "https://old.example"])(
  "links under %s open closed posts here, in every form",
  async (host) => {
    replies.set(`/channels/${NEW}`, thread(NEW, { thread_metadata: { archived: true } }));
    const [post, missing] = [`/channels/${GUILD}/${NEW}/${M1}`, `${host}/channels/${GUILD}/404`];
    const text = `${host}${post} <${host}${post}> [masked](${host}${post}) ${missing}`;
    render(() => [<Markdown text={text} />, <Embeds list={[{ title: "title", url: host + post, description: text }]} />]);
    await waitFor(() => expect(hrefs()).toEqual([post, post, post, missing, post, post, post, post, missing]));
    expect(channels[NEW]).toBeDefined();
  },
);

test("the bridge's link to Discord leaves Hearth", () => {
  const place = `/channels/${GUILD}/${TEXT}/${M1}`;
  const url = `https://discord.com${place}`;
  render(() => (
    <Markdown text={`Seen on Discord: <${url}>\n-# Log in on Discord: <${url}>\n-# File on Discord: <${url}>\n-# Sent`} />
  ));
  expect(hrefs()).toEqual([place, place, url]);
});

test.each([
  ["http://192.168.1.5", "https://chat.example", "https://chat.example"],
  ["http://192.168.1.5", null, "http://192.168.1.5"],
  ["http://192.168.1.5", "http://localhost:8080", "http://192.168.1.5"],
  ["http://127.0.0.1:8080", "http://localhost:8080", "http://localhost:8080"],
])("a page at %s with the public URL %s links to %s", (origin, configured, shared) => {
  receive("READY", ready({ server_config: { public_url: configured } }));
  const spy = vi.spyOn(location, "origin", "get").mockReturnValue(origin);
  onTestFinished(() => spy.mockRestore());
  expect(publicOrigin()).toBe(shared);
  render(() => <Link url={`${shared}/invite/a?b#c`}>invite</Link>);
  expect(href("invite")).toBe(`${origin}/invite/a?b#c`);
});

test("a user link opens the profile", async () => {
  replies.set("/users/78", { id: "78", username: "dee" });
  render(() => <Link url="https://discordapp.com/users/78#5">dee</Link>);
  fireEvent.click(await screen.findByRole("button"));
  expect(shownProfile()?.id).toBe("78");
});

test("an expired link is refreshed only if the server agrees", async () => {
  refreshes(expired(1), path(1));
  render(() => [<Link url={expired(1)}>visible</Link>, <Link url={expired(2)}>hidden</Link>]);
  await waitFor(() => expect(href("visible")).toBe(location.origin + path(1)));
  expect(href("hidden")).toBe(expired(2));
});

test("a stored embed shows a local image under Discord's host, and a link once it is gone", async () => {
  const url = "https://cdn.discordapp.com/emojis/5.png";
  refreshes(url, "/cdn/emojis/5.png");
  render(() => <Embeds list={[{ title: "blob", image: { url } }]} />);
  const image = await screen.findByAltText("blob");
  expect(image.getAttribute("src")).toBe("/cdn/emojis/5.png");
  fireEvent.error(image);
  expect(screen.getByRole("link").textContent).toContain("Image from");
});

test("an open page renews a relayed file through its message", async () => {
  const relay = (url: string) => ({ ...message("9"), channel_id: TEXT, embeds: [{ type: "rich", image: { url } }] });
  replies.set(`/channels/${TEXT}/messages/9`, relay(`https://other.example${path(3)}`));
  render(() => <Link url={expired(3)}>proof</Link>);
  watchSharedUrls(relay(expired(3)));
  await waitFor(() => expect(href("proof")).toBe(location.origin + path(3)));
});
