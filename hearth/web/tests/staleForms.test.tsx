// @vitest-environment happy-dom
// A form that has been open for a while saves only what was touched, and offers nothing that is unknown or done.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { unschedule } from "../src/actions/messages/scheduled.ts";
import { changeSticker, createSticker } from "../src/actions/messages/stickers.ts";
import { editRule } from "../src/actions/moderation/automod.ts";
import { retentionOf } from "../src/actions/moderation/retention/rules.ts";
import { eraseAction } from "../src/actions/moderation/undo.ts";
import { changeSound } from "../src/actions/voice/soundboard.ts";
import type { RoleMenuObject } from "../src/core/api/schema.ts";
import type { RuleForm } from "../src/core/moderation/automod.ts";
import { RoleMenuDialog, toExisting } from "../src/parts/community/roles/RoleMenuDialog.tsx";
import { EditChannel } from "../src/parts/guilds/channels/EditChannel.tsx";
import { InvitePeople } from "../src/parts/guilds/InvitePeople.tsx";
import { Rename } from "../src/parts/guilds/Rename.tsx";
import { Measures } from "../src/parts/moderation/reports/Measures.tsx";
import { RetentionEditor } from "../src/parts/moderation/retention/RetentionEditor.tsx";
import { FriendName } from "../src/parts/users/FriendName.tsx";
import { Editor } from "../src/views/community/welcome/Editor.tsx";
import Vanity from "../src/views/community/welcome/Vanity.tsx";
import Emojis from "../src/views/messages/Emojis.tsx";
import { ann, channel, FORUM, GUILD, logIn, M1, message, receive, TEXT } from "./support/session.ts";

/** The response to every GET, and the bodies of all other requests. */
let stored: unknown;
let writes: unknown[];

const button = (name: string | RegExp) => screen.findByRole("button", { name, hidden: true });
const type = (field: HTMLElement, value: string) => fireEvent.input(field, { target: { value } });

beforeEach(() => {
  logIn();
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
  stored = { providers: [] };
  writes = [];
  vi.stubGlobal("fetch", (url: string, { method = "GET", body }: { method?: string; body?: string } = {}) => {
    if (url === "/trust/facts") return Promise.resolve(Response.json(null));
    if (url.includes("/moved-messages/")) return Promise.resolve(Response.json({ message: null }));
    if (method === "GET") return Promise.resolve(stored ? Response.json(stored) : Response.json({}, { status: 403 }));
    writes.push(JSON.parse(body ?? "null"));
    return Promise.resolve(Response.json({ code: "abc" }));
  });
});
afterEach(() => {
  cleanup();
  vi.unstubAllGlobals();
});

test("choosing an invite's limits creates one invite, and revokes none", async () => {
  render(() => <InvitePeople channelId={TEXT} onClose={() => {}} />);
  await expect.poll(() => writes).toHaveLength(1);
  fireEvent.click(screen.getByRole("radio", { name: "1 hour", hidden: true }));
  fireEvent.change(screen.getByLabelText("Max uses"), { target: { value: "1" } });
  expect(screen.getByLabelText<HTMLInputElement>("Link").value).toBe("");
  fireEvent.click(await button("Create link"));
  await expect.poll(() => screen.getByLabelText<HTMLInputElement>("Link").value).toContain("abc");
  expect(writes).toMatchObject([{ max_uses: 0 }, { max_age: 3600, max_uses: 1 }]);
});

test("an editor for newcomers keeps what somebody else has saved meanwhile", async () => {
  let settings = { title: "Hello", rules: "Be kind" };
  render(() => (
    <Editor
      name="test"
      title=""
      intro=""
      load={() => Promise.resolve(settings)}
      save={(next) => Promise.resolve((settings = next))}
      preview={() => null}
    >
      {(draft) => <input onInput={(event) => (draft.title = event.currentTarget.value)} />}
    </Editor>
  ));
  type(await screen.findByRole("textbox"), "Welcome");
  settings = { ...settings, rules: "No spam" };
  fireEvent.click(await button(/^Save/));
  await expect.poll(() => settings).toEqual({ title: "Welcome", rules: "No spam" });
});

test("a role menu doesn't bring back a role that somebody else has removed meanwhile", async () => {
  const options = ["1", "2"].map((role_id) => ({ role_id, emoji: null, label: "" }));
  const menu = { channel_id: TEXT, message_id: M1, style: "buttons", single_select: false, options } as RoleMenuObject;
  render(() => <RoleMenuDialog guildId={GUILD} existing={toExisting(menu)} onClose={() => {}} />);
  stored = [{ ...menu, options: options.slice(1) }];
  fireEvent.click(screen.getByRole("switch", { hidden: true }));
  fireEvent.click(await button(/^Save/));
  await expect.poll(() => writes).toMatchObject([{ single_select: true, options: [{ role_id: "2" }] }]);
});

test("a message that was just sent doesn't count as canceled, nor a restored deletion as erased", async () => {
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json({ code: 10008 }, { status: 404 })));
  await expect(unschedule({ id: M1 } as Parameters<typeof unschedule>[0])).rejects.toMatchObject({ status: 404 });
  await expect(eraseAction(GUILD, M1)).rejects.toMatchObject({ status: 404 });
});

test("an editor's draft keeps a row that somebody else added while its page was closed", async () => {
  let settings = { rows: [{ id: "1", title: "Clay" }] };
  const open = () =>
    render(() => (
      <Editor
        name="rows"
        title=""
        intro=""
        load={() => Promise.resolve(settings)}
        save={(next) => Promise.resolve((settings = next))}
        preview={() => null}
      >
        {(draft) => <input onInput={(event) => draft.rows.splice(0, 1, { id: "1", title: event.currentTarget.value })} />}
      </Editor>
    ));
  open();
  type(await screen.findByRole("textbox"), "Kiln");
  cleanup();
  settings = { rows: [...settings.rows, { id: "2", title: "Glaze" }] };
  open();
  fireEvent.click(await button(/^Save/));
  await expect.poll(() => settings.rows.map((row) => row.title)).toEqual(["Kiln", "Glaze"]);
});

test.each(["Posts", "Overview"])("Save under %s sends an edited tag, and keeps somebody else's", async (tab) => {
  const setTags = (available_tags: object[]) => receive("CHANNEL_UPDATE", channel(FORUM, { type: 15, available_tags }));
  const added = { id: "2", name: "Wheel", moderated: false };
  setTags([{ id: "1", name: "Kiln", moderated: false }]);
  render(() => <EditChannel channelId={FORUM} tab="threads" onClose={() => {}} />);
  type(await screen.findByLabelText("Tag 1 name"), "Oven");
  setTags([{ id: "1", name: "Kiln", moderated: true }, added]);
  fireEvent.click(screen.getByRole("radio", { name: tab, hidden: true }));
  fireEvent.click(await button("Save"));
  await expect.poll(() => writes).toMatchObject([{ available_tags: [{ name: "Oven", moderated: true }, added] }]);
});

test.each([
  ["member", Rename],
  ["friend", FriendName],
])("a %s's nickname is saved only if it was edited", async (_, Form) => {
  const onClose = vi.fn();
  render(() => <Form guildId={GUILD} userId="2" onClose={onClose} />);
  const field = screen.getByLabelText<HTMLInputElement>("Nickname");
  fireEvent.submit(field.form as HTMLFormElement);
  await expect.poll(() => onClose).toHaveBeenCalled();
  expect(writes).toEqual([]);
  type(field, "Bobby");
  fireEvent.submit(field.form as HTMLFormElement);
  await expect.poll(() => writes).toHaveLength(1);
});

test("a retention rule keeps the ages that weren't edited", async () => {
  stored = { rules: [{ level: "channel", message_days: 300, file_days: 100 }] };
  render(() => <RetentionEditor target={retentionOf("channel", TEXT)} />);
  type(await screen.findByDisplayValue("300"), "400");
  stored = { rules: [{ level: "channel", message_days: 300, file_days: 200 }] };
  fireEvent.click(screen.getAllByRole("button").at(-1) as HTMLElement);
  await expect.poll(() => writes).toMatchObject([{ message_days: 400, file_days: 200 }]);
});

test("an AutoMod rule keeps the lists that weren't edited", async () => {
  const initial = { name: "Words", trigger_metadata: { keyword_filter: ["a"], allow_list: ["b"] } } as RuleForm;
  stored = { trigger_metadata: { keyword_filter: ["a"], allow_list: ["c"] } };
  await editRule(GUILD, "1", initial, { ...initial, trigger_metadata: { ...initial.trigger_metadata, keyword_filter: ["d"] } });
  expect(writes).toEqual([{ trigger_metadata: { keyword_filter: ["d"], allow_list: ["c"] } }]);
});

test("a sticker's edit sends only its changes, and no two stickers or sounds get one name", async () => {
  const form = { name: "Kiln", description: "", tags: "fire" };
  receive("GUILD_STICKERS_UPDATE", { guild_id: GUILD, stickers: [{ id: "1", ...form }] });
  receive("GUILD_SOUNDBOARD_SOUND_CREATE", { guild_id: GUILD, sound_id: "1", name: "Gong" });
  await expect(createSticker(GUILD, { ...form, name: "kiln" }, new Blob())).rejects.toThrow("already in use");
  await expect(changeSticker(GUILD, "2", { ...form, name: "Pot" }, form)).rejects.toThrow("already in use");
  await expect(changeSound(GUILD, "2", { name: "Gong" })).rejects.toThrow("already in use");
  await changeSticker(GUILD, "1", form, { ...form, name: "KILN" });
  expect(writes).toEqual([{ name: "KILN" }]);
});

test("an emoji can't take another's name", async () => {
  stored = [
    { id: "1", name: "kiln" },
    { id: "2", name: "pot" },
  ];
  render(() => <Emojis guildId={GUILD} />);
  fireEvent.click(await button(/Rename.*pot/));
  for (const name of ["kiln", "vase"]) {
    type(screen.getByRole("textbox"), name);
    fireEvent.click(await button(/^Save/));
  }
  await expect.poll(() => writes).toEqual([{ name: "vase" }]);
});

test("a form whose load failed has no fields", async () => {
  stored = undefined;
  render(() => <Vanity guildId={GUILD} />);
  await button("Try again");
  expect(screen.queryByRole("textbox")).toBeNull();
});

test.each([
  ["earlier", [], () => {}],
  ["just now", [message(M1)], () => receive("MESSAGE_DELETE", { id: M1, channel_id: TEXT })],
])("a report doesn't offer to delete a message that was deleted %s", async (_, nearest, happen) => {
  stored = nearest;
  render(() => <Measures guildId={GUILD} channelId={TEXT} messageId={M1} />);
  screen.getByText("Delete message");
  happen();
  await screen.findByText("No longer in the channel");
  expect(screen.queryByText("Delete message")).toBeNull();
});
