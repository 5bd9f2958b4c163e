// @vitest-environment happy-dom
import { beforeEach, expect, test } from "vitest";
import { bob, GROUP, logIn, NEW, receive, storedChannel } from "../../../tests/support/session.ts";
import { RelationshipType } from "../../core/api/types.ts";
import { may } from "../guilds/channels.ts";
import { setCommunityLock } from "./dmLocks.ts";

const USES = ["SEND_MESSAGES", "ADD_REACTIONS", "PIN_MESSAGES", "CONNECT", "READ_MESSAGE_HISTORY"] as const;
const allowedIn = (id: string) => USES.filter((permission) => may(storedChannel(id), permission));

beforeEach(() => {
  logIn();
  receive("CHANNEL_CREATE", { id: NEW, type: 1, recipients: [bob] });
});

test("a block makes the DM read-only until it's lifted, but no group", () => {
  receive("RELATIONSHIP_ADD", { id: bob.id, type: RelationshipType.BLOCKED, user: bob });
  expect([allowedIn(NEW), allowedIn(GROUP)]).toEqual([["READ_MESSAGE_HISTORY"], USES]);
  receive("RELATIONSHIP_REMOVE", { id: bob.id });
  expect(allowedIn(NEW)).toEqual(USES);
});

test("a DM without a shared community leaves a running call its microphone", () => {
  setCommunityLock(NEW, "stranger");
  expect([allowedIn(NEW), may(storedChannel(NEW), "SPEAK")]).toEqual([["READ_MESSAGE_HISTORY"], true]);
  setCommunityLock(NEW, undefined);
});
