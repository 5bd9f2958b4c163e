import { expect, test } from "vitest";
import type { Message } from "../../../core/api/types.ts";
import { replyingTo, replyPings } from "../../../store/messages/targets.ts";
import { place } from "../../../store/messages/messages.ts";
import { draft, draftOf, enqueue, outgoingIn } from "../../../store/messages/outbox.ts";
import { takeBack } from "../send.ts";

test("a message that returns to the composer stays silent and stays a reply", () => {
  const original = { id: "9", channel_id: "8", author: { id: "2" }, mentions: [] } as unknown as Message;
  place("8", [original], "newest", { atEnd: true }, true);
  enqueue({ nonce: "1", channel_id: "8", at: 0, content: "@everyone hi", silent: true, replyTo: "9", ping: false });
  draft("8", "typed since");
  takeBack("1");
  expect(draftOf("8")).toBe("@silent @everyone hi\ntyped since");
  expect([replyingTo("8")?.id, replyPings("8")]).toEqual(["9", false]);
  expect(outgoingIn("8")).toEqual([]);
});
