// @vitest-environment happy-dom
// Who is offered the controls for friends, voice channels and attachments, and what they send.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { InviteFriends } from "../src/parts/guilds/InviteFriends.tsx";
import { MessageEditor } from "../src/parts/messages/editor/MessageEditor.tsx";
import * as dialogs from "../src/parts/shell/dialogs.ts";
import { EventForm } from "../src/parts/community/events/EventForm.tsx";
import { type Planned, Status, Where } from "../src/core/community/planned.ts";
import { EditAttachments } from "../src/parts/messages/media/EditAttachments.tsx";
import { doomed } from "../src/parts/messages/messageMenu.ts";
import { memberSections } from "../src/parts/users/memberItems.tsx";
import { canDragMember, memberDropAction, startMemberDrag } from "../src/parts/voice/memberDrag.ts";
import { activeVoiceChannels } from "../src/store/voice/voice.ts";
import { ActiveNow } from "../src/views/users/ActiveNow.tsx";
import { ann, bob, channel, GUILD, logIn, M1, message, NEW, receive, storedChannel, TEXT, VOICE } from "./support/session.ts";

const becomeOwner = () => receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
const setStatus = (status: string) => receive("PRESENCE_UPDATE", { user: bob, status, activities: [] });
const bodies: unknown[] = [];

beforeEach(() => {
  logIn();
  receive("RELATIONSHIP_ADD", { id: bob.id, type: 1, user: bob });
  receive("VOICE_STATE_UPDATE", { user_id: bob.id, guild_id: GUILD, channel_id: VOICE });
  setStatus("online");
  bodies.length = 0;
  vi.stubGlobal("fetch", (url: string, { body }: { body: string }) => {
    bodies.push(JSON.parse(body));
    return Promise.resolve(Response.json(url.endsWith("/channels") ? { id: NEW, type: 1, recipients: [bob] } : message(M1)));
  });
});
afterEach(cleanup);

test.each([
  ["leaves", 0, () => receive("VOICE_STATE_UPDATE", { user_id: bob.id, guild_id: GUILD, channel_id: null })],
  ["is in a hidden channel", 0, () => receive("CHANNEL_DELETE", channel(VOICE))],
  ["is in the inactive channel", 0, () => receive("GUILD_UPDATE", { id: GUILD, afk_channel_id: VOICE })],
  ["is invisible", 1, () => setStatus("offline")],
  ["is blocked", 1, () => receive("RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob })],
])("a friend who %s is no longer active", (_, activeChannels, change) => {
  const { container } = render(ActiveNow);
  expect(container.textContent).toContain("bob");
  change();
  expect(container.textContent).toBe("");
  expect(activeVoiceChannels(GUILD)).toHaveLength(activeChannels);
});

test("joining a friend needs the permission to connect", () => {
  render(ActiveNow);
  expect(screen.getByRole("button").textContent).toBe("View");
  becomeOwner();
  expect(screen.getByRole("button").textContent).toBe("Join");
});

test("only moderators drag members, and only to other voice channels", () => {
  receive("CHANNEL_CREATE", channel(NEW, { type: 2 }));
  const [drag, otherDrag] = [0, 1].map(() => Object.assign(new Event("dragstart"), { dataTransfer: new DataTransfer() })) as [
    DragEvent,
    DragEvent,
  ];
  const targets = (event: DragEvent) => [TEXT, VOICE, NEW].filter((id) => memberDropAction(event, storedChannel(id)));
  startMemberDrag(drag, bob.id, storedChannel(VOICE));
  expect([canDragMember(bob.id, storedChannel(VOICE)), targets(drag)]).toEqual([false, []]);
  becomeOwner();
  expect([targets(drag), targets(otherDrag)]).toEqual([[NEW], []]);
  memberDropAction(drag, storedChannel(NEW))?.();
  expect(bodies).toEqual([{ channel_id: NEW }]);
});

test("a friend gets an invite once", async () => {
  render(() => <InviteFriends link="/invite/abc" />);
  fireEvent.click(screen.getByLabelText("Invite bob"));
  fireEvent.click(await screen.findByLabelText("Sent to bob", {}, { timeout: 30_000 }));
  expect(bodies).toMatchObject([{ recipients: [bob.id] }, { content: "/invite/abc" }]);
});

function editFiles(...names: string[]): () => void {
  const attachments = names.map((id) => ({ id, filename: id }));
  render(() => <EditAttachments message={message(M1, { content: "", attachments })} onClose={() => {}} />);
  return () => fireEvent.submit(screen.getByText("Save").closest("form") as HTMLFormElement);
}

test("attachments are removed, described and marked as spoilers", () => {
  const save = editFiles("a", "b");
  fireEvent.click(screen.getByLabelText("Remove a"));
  fireEvent.input(screen.getByLabelText("Description (alt text)"), { target: { value: "A lake" } });
  fireEvent.click(screen.getByRole("switch"));
  save();
  expect(bodies).toEqual([{ attachments: [{ id: "b", description: "A lake", is_spoiler: true }], archive_consent: false }]);
});

test("the message editor removes one file, after a confirmation", async () => {
  const confirm = vi.spyOn(dialogs, "confirm");
  const attachments = ["a", "b"].map((id) => ({ id, filename: id }));
  render(() => <MessageEditor message={message(M1, { attachments, author: ann })} onDone={() => {}} />);
  fireEvent.click(await screen.findByLabelText("Remove a", {}, { timeout: 30_000 }));
  expect(bodies).toEqual([]);
  await confirm.mock.lastCall?.[0].run();
  expect(bodies).toEqual([{ attachments: [{ id: "b" }], archive_consent: true }]);
});

test("a running event's location can be corrected", () => {
  const times = { scheduled_start_time: "2030-01-01T10:00:00Z", scheduled_end_time: "2030-01-01T12:00:00Z" };
  const event = { ...times, id: NEW, guild_id: GUILD, name: "Picnic", status: Status.ACTIVE, entity_type: Where.ELSEWHERE };
  render(() => <EventForm guildId={GUILD} event={event as Planned} onSaved={() => {}} onClose={() => {}} />);
  const field = screen.getByLabelText<HTMLInputElement>("Location");
  fireEvent.input(field, { target: { value: "By the pond" } });
  fireEvent.submit(field.form as HTMLFormElement);
  expect(bodies).toMatchObject([{ entity_metadata: { location: "By the pond" } }]);
});

test("removing a message's only content asks to delete the message", () => {
  const save = editFiles("a");
  fireEvent.click(screen.getByLabelText("Remove a"));
  save();
  expect([doomed()?.id, bodies]).toEqual([M1, []]);
});

test("only moderators let a member bypass verification", () => {
  const item = () =>
    memberSections(GUILD, bob.id)
      .flat()
      .find((entry) => entry && entry.text === "Bypass verification") || undefined;
  receive("GUILD_UPDATE", { id: GUILD, verification_level: 1 });
  expect(item()).toBeUndefined();
  becomeOwner();
  item()?.run?.(new MouseEvent("click"));
  expect(bodies).toEqual([{ flags: 4 }]);
});
