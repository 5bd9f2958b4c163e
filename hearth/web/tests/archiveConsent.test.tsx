// @vitest-environment happy-dom
// Text carries whether its author saw the notice of a public archive while writing, however late it is sent.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { schedule } from "../src/actions/messages/scheduled.ts";
import { send, takeBack } from "../src/actions/messages/send.ts";
import { MessageEditor } from "../src/parts/messages/editor/MessageEditor.tsx";
import { NewPoll } from "../src/parts/messages/polls/NewPoll.tsx";
import { EditThread } from "../src/parts/threads/EditThread.tsx";
import { draft, enqueue } from "../src/store/messages/outbox.ts";
import { addUpload } from "../src/store/messages/uploads.ts";
import { serverConfig } from "../src/store/shell/serverConfig.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { ann, channel, logIn, M1, message, receive, storedChannel, TEXT, THREAD } from "./support/session.ts";

const publish = (on: boolean) =>
  receive("CHANNEL_UPDATE", channel(TEXT, { type: 5, archive: on ? { apps: false, invite: false } : null }));
const type = (field: HTMLElement | undefined, value: string) => fireEvent.input(field as HTMLElement, { target: { value } });
const submit = () => fireEvent.submit(document.querySelector("form") as HTMLElement);
const onClose = () => {};

let consents: unknown[] = [];

beforeEach(() => {
  consents = [];
  vi.stubGlobal("fetch", (_: string, { body }: { body?: string }) => {
    if (body?.includes("archive_consent")) consents.push((JSON.parse(body) as { archive_consent: unknown }).archive_consent);
    return Promise.resolve(new Response(JSON.stringify(body ? message(M1, { channel_id: THREAD }) : [])));
  });
  logIn();
  receive("SERVER_CONFIG_UPDATE", { ...serverConfig(), public_archive: true });
  connectionIs("ready");
});

afterEach(async () => {
  cleanup();
  draft(TEXT, "");
  await vi.dynamicImportSettled();
});

/** Each way of writing starts a text, and returns the step that sends it. */
const WAYS: Record<string, (noticed: boolean) => () => unknown> = {
  "a queued message": () => {
    send(TEXT, { content: "hi" });
    return () => {};
  },
  "a draft that is continued": () => {
    draft(TEXT, "hi");
    return () => {
      draft(TEXT, "hi all");
      send(TEXT, { content: "hi all" }, true);
    };
  },
  "a scheduled draft": () => {
    draft(TEXT, "hi");
    return () => schedule({ channelId: TEXT, content: "hi", attached: true }, 0);
  },
  "a message that returns to the composer": (consent) => {
    enqueue({ nonce: "1", channel_id: TEXT, at: 0, content: "hi", failed: "No", consent });
    return () => {
      takeBack("1");
      send(TEXT, { content: "hi" }, true);
    };
  },
  "an attached file": () => {
    addUpload({
      key: "1",
      channel_id: TEXT,
      filename: "a",
      size: 1,
      progress: 1,
      state: "there",
      uploaded: "a",
      description: "",
      spoiler: false,
    });
    return () => send(TEXT, {}, true);
  },
  "an edit": () => {
    render(() => <MessageEditor message={message(M1, { author: ann })} onDone={onClose} />);
    type(document.querySelector("textarea") ?? undefined, "changed");
    return () => fireEvent.click(screen.getByRole("button", { name: "save" }));
  },
  "a poll": () => {
    render(() => <NewPoll channelId={TEXT} onClose={onClose} />);
    document.querySelectorAll<HTMLElement>("input[maxlength]").forEach((field, index) => type(field, `Text ${index}`));
    return submit;
  },
  "a title": () => {
    render(() => <EditThread thread={storedChannel(THREAD)} onClose={onClose} />);
    type(document.querySelector("input") ?? undefined, "Renamed");
    return submit;
  },
};

test.each(Object.entries(WAYS).flatMap(([name, write]) => [true, false].map((noticed) => ({ name, write, noticed }))))(
  "$name has the consent $noticed",
  async ({ write, noticed }) => {
    publish(noticed);
    const finish = write(noticed);
    publish(true);
    await finish();
    await vi.waitFor(() => expect(consents).toEqual([noticed]), 30_000);
  },
);

test("a new draft doesn't inherit the missing consent of the last one", async () => {
  draft(TEXT, "before");
  publish(true);
  draft(TEXT, "");
  draft(TEXT, "after");
  send(TEXT, { content: "after" }, true);
  await vi.waitFor(() => expect(consents).toEqual([true]));
});
