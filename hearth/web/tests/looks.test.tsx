// @vitest-environment happy-dom
// Avatars, icons, and the lists in settings.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test } from "vitest";
import { createPrivacyDraft } from "../src/parts/guilds/channels/privacyDraft.ts";
import { PrivacyFields } from "../src/parts/guilds/channels/PrivacyFields.tsx";
import { Markdown } from "../src/parts/messages/markup/Markdown.tsx";
import { settings } from "../src/i18n/settings.ts";
import { loadSettingsIndex } from "../src/parts/shell/settingsIndex.ts";
import { guildPages, settingsSections } from "../src/parts/shell/settingsPages.ts";
import { Face, PrivateFace } from "../src/parts/users/Face.tsx";
import { Avatar } from "../src/ui/Avatar.tsx";
import { searchPages } from "../src/views/settings/searchPages.ts";
import { EmojiRoles } from "../src/views/messages/EmojiRoles.tsx";
import { ann, bob, GROUP, GUILD, guild, logIn, receive, ROLE, storedChannel, TEXT, VOICE } from "./support/session.ts";

beforeEach(logIn);
afterEach(cleanup);

const pages = () => guildPages(GUILD).flatMap(([, list]) => list);
const becomeOwner = () => receive("GUILD_UPDATE", guild(GUILD, { owner_id: ann.id, features: ["IMPORTED"] }));

test.each([
  ["*snake*_case_", "S", "SC"],
  ["[EU] Owls !", "E", "EO"],
  ["«Лиса»", "Л", "Л"],
  ["🇩🇪 Club", "🇩🇪", "🇩🇪C"],
  ["छोटा", "छो", "छो"],
  ["!!!", "!", "!"],
])("the initials of %s", (name, person, community) => {
  const { container } = render(() => [<Avatar id="1" name={name} />, <Avatar id="1" name={name} square />]);
  expect([...container.querySelectorAll<HTMLElement>("[data-letter]")].map((avatar) => avatar.dataset.letter)).toEqual([
    person,
    community,
  ]);
});

test("groups and voice channels have an icon in place of a letter or #", () => {
  const { container } = render(() => [
    <PrivateFace channel={storedChannel(GROUP)} size={32} />,
    <Markdown text={`<#${TEXT}> <#${VOICE}>`} />,
  ]);
  expect(container.querySelector("[data-letter]")).toBeNull();
  expect(container.querySelectorAll("svg")).toHaveLength(2);
  expect(container.textContent).toBe("#general general");
});

test("each section of the community settings has its own icon", () => {
  becomeOwner();
  expect(new Set(settingsSections(GUILD).map((section) => section.icon)).size).toBe(Object.keys(settings.communityTabs).length);
});

test.each([
  ["EMOJI ", "emoji"],
  ["afk", "overview"],
  ["level verification", "overview"],
  ["vanity", "invites"],
  ["role color", "roles"],
  ["spam", "automod"],
  ["appeals", "appeals"],
  ["onboarding", "onboarding"],
  ["sharing", "discovery"],
  ["(.*", undefined],
])("searching the settings for %s leads to %s", async (query, tab) => {
  becomeOwner();
  expect(searchPages(pages(), query, "guild", await loadSettingsIndex())[0]?.tab).toBe(tab);
});

test("Enter gives the best match access to a private channel, and doesn't submit the dialog", () => {
  let draft!: ReturnType<typeof createPrivacyDraft>;
  render(() => {
    draft = createPrivacyDraft(GUILD, () => []);
    return <PrivacyFields draft={draft} isCategory={false} />;
  });
  draft.setPrivate(true);
  const search = screen.getByLabelText("Add members or roles");
  for (const value of ["@crew", "BOB", "nobody"]) {
    fireEvent.input(search, { target: { value } });
    expect(fireEvent.keyDown(search, { key: "Enter" })).toBe(false);
  }
  expect(screen.getByRole("status").textContent).toBe("No matches.");
  expect(Object.fromEntries(draft.overwrites().map(({ id, type }) => [id, type]))).toEqual({
    [GUILD]: 0,
    [ROLE]: 0,
    [ann.id]: 1,
    [bob.id]: 1,
  });
  fireEvent.input(search, { target: { value: "ann" } });
  expect(screen.getByRole("checkbox")).toMatchObject({ checked: true, disabled: true });
});

test("an emoji's deleted role is listed, so that it can be removed", () => {
  render(() => <EmojiRoles guildId={GUILD} emoji={{ id: "70", name: "kiln", roles: ["71"] }} />);
  fireEvent.click(screen.getByRole("button", { name: "Who can use kiln" }));
  expect(screen.getByLabelText<HTMLInputElement>(/Deleted role/).checked).toBe(true);
});

test("only a user whose status the server reports is shown as offline", () => {
  const statuses = [bob.id, "99"].map((id) => render(() => <Face id={id} status />).container.querySelector("[data-status]"));
  expect(statuses.map((sign) => sign?.getAttribute("data-status"))).toEqual(["offline", undefined]);
});
