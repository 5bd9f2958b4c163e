import { beforeEach, expect, test } from "vitest";
import { reads, reducers } from "./reads.ts";
import { myId } from "../users/session.ts";
import { onStale } from "./stale.ts";

let recounted: string[];
const mention = (id: string) =>
  reducers.MESSAGE_CREATE?.({ id, channel_id: "7", author: { id: "2" }, mentions: [{ id: myId() }] });
const remove = (...ids: string[]) => reducers.MESSAGE_DELETE_BULK?.({ ids, channel_id: "7" });
const connect = (count: number) =>
  reducers.READY?.({ read_state: [{ id: "7", last_message_id: "10", mention_count: count }] });

beforeEach(() => {
  recounted = [];
  onStale((channelId) => void recounted.push(channelId));
  reducers.CHANNEL_DELETE?.({ id: "7" });
});

test("a deleted mention leaves the badge once, without a request", () => {
  connect(0);
  for (const id of ["11", "12", "13"]) mention(id);
  reducers.MESSAGE_DELETE?.({ id: "11", channel_id: "7" });
  expect(reads["7"]?.mentions).toBe(2);
  remove("11", "12", "14");
  expect(reads["7"]?.mentions).toBe(1);
  expect(recounted).toEqual([]);
});

test("deleting a read mention keeps the newer ones", () => {
  connect(0);
  mention("11");
  reducers.MESSAGE_ACK?.({ channel_id: "7", message_id: "11" });
  mention("12");
  remove("11");
  expect(reads["7"]?.mentions).toBe(1);
});

test("the server recounts mentions from before the connection, and restored ones", () => {
  connect(2);
  remove("9");
  expect(recounted).toEqual([]);
  remove("11");
  reducers.MESSAGES_RESTORE?.({ ids: ["11"], channel_id: "7" });
  expect(recounted).toEqual(["7", "7"]);
});
