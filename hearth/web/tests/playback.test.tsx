// @vitest-environment happy-dom
// The events that end a playback whose message has left the screen, and those that don't.
import { cleanup, render } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Attachments } from "../src/parts/messages/media/Attachments.tsx";
import MiniPlayer from "../src/parts/messages/playback/MiniPlayer.tsx";
import { playback, stopPlayback } from "../src/parts/messages/playback/playback.ts";
import { MessageContext } from "../src/parts/messages/playback/slot.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { bob, channel, GUILD, logIn, M1, M2, message, ready, receive, TEXT } from "./support/session.ts";

const song = (signature: string) => ({
  id: "7",
  filename: "song.mp3",
  content_type: "audio/mpeg",
  url: `/cdn/attachments/${TEXT}/7/song.mp3?ex=ffffffff&hm=${signature}`,
});
const post = message(M1, { attachments: [song("1")] });
const place = { id: M1, channel_id: TEXT };
const server = vi.fn<() => Promise<Response>>();

/** Start the song, and remove its message from the page. */
async function playAndLeave(owner: typeof post | undefined): Promise<HTMLAudioElement> {
  render(() => <MiniPlayer />);
  const { container, unmount } = render(() => (
    <MessageContext.Provider value={() => owner}>
      <Attachments list={post.attachments} />
    </MessageContext.Provider>
  ));
  const audio = container.querySelector("audio") as HTMLAudioElement;
  await audio.play();
  unmount();
  return audio;
}

beforeEach(() => {
  vi.stubGlobal("fetch", server.mockReset());
  server.mockImplementation(async () => Response.json({ code: 10008, message: "Unknown Message" }, { status: 404 }));
  logIn();
  connectionIs("ready");
});

afterEach(() => {
  stopPlayback();
  cleanup();
});

test.each<[string, string, object]>([
  ["its message is deleted", "MESSAGE_DELETE", place],
  ["its message is purged", "MESSAGE_DELETE_BULK", { ids: [M2, M1], channel_id: TEXT }],
  ["an edit removes its file", "MESSAGE_UPDATE", { ...place, attachments: [] }],
  ["its channel is lost", "CHANNEL_DELETE", channel(TEXT)],
  ["its community is lost", "GUILD_DELETE", { id: GUILD }],
  ["its channel is age-restricted", "CHANNEL_UPDATE", channel(TEXT, { nsfw: true })],
  ["its author is blocked", "RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob }],
  ["a new session finds its message gone", "READY", ready()],
])("a playback stops when %s", async (_, name, payload) => {
  const audio = await playAndLeave(post);
  const unload = vi.spyOn(audio, "load");
  expect([audio.paused, audio.isConnected]).toEqual([false, true]);
  receive(name, payload);
  await vi.waitFor(() => expect([audio.paused, audio.isConnected, playback()]).toEqual([true, false, undefined]));
  await vi.waitFor(() => expect(unload).toHaveBeenCalled());
});

test("a playback outlasts edits, other deletions and a new session", async () => {
  const response = Response.json(post);
  server.mockResolvedValue(response);
  const audio = await playAndLeave(post);
  receive("MESSAGE_UPDATE", { ...place, content: "typo", attachments: [song("2")] });
  receive("MESSAGE_UPDATE", { ...place, pinned: true });
  receive("MESSAGE_DELETE", { id: M2, channel_id: TEXT });
  receive("READY", ready());
  await vi.waitFor(() => expect(response.bodyUsed).toBe(true));
  expect([audio.paused, playback()?.element]).toEqual([false, audio]);
});

test("a playback without a message ends with its view", async () => {
  expect((await playAndLeave(undefined)).paused).toBe(true);
});
