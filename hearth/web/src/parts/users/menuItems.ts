// The items of the user menu, wherever it opens.
import { befriend, block, unfriend } from "../../actions/users/social.ts";
import { type Id, RelationshipType } from "../../core/api/types.ts";
import { friends } from "../../i18n/friends.ts";
import { people } from "../../i18n/people.ts";
import { profile } from "../../i18n/profile.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { memberOf, nameIn } from "../../store/guilds/guilds.ts";
import { notes } from "../../store/users/notes.ts";
import { place } from "../../store/shell/place.ts";
import { isBlocked, relationships } from "../../store/users/relationships.ts";
import { myId } from "../../store/users/session.ts";
import { users } from "../../store/users/users.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";
import { commandHooks } from "../bots/commands/hooks.ts";
import { canMention, insertMention } from "../messages/composer/active.ts";
import { confirm, openDialog } from "../shell/dialogs.ts";
import { copyIdItem } from "../shell/copyId.ts";
import { joinSections, type Section } from "../shell/sections.ts";
import { hideProfile, showProfile, shownProfile } from "./profile.ts";
import { callUser, closeOverlays, editProfile, messageUser, sendFriendRequest } from "./contact.ts";
import { guestSanctions, memberSections } from "./memberItems.tsx";
import { canMessage, hasAccount, sharesOnlyCall } from "./rights.ts";
import type { UserTarget } from "./userMenu.ts";
import { voiceItems } from "./voiceItems.ts";

const text = userProfile.menu;

export function userMenuItems(target: UserTarget): MenuItem[] {
  return joinSections(...userSections(target), [copyIdItem("user", target.id)]);
}

export function userSections(target: UserTarget): Section[] {
  const { id, guildId, at } = target;
  const profileItem: Section = [
    !isProfileOpen(id) && { text: text.profile, icon: "user", run: () => showProfile(id, guildId, at) },
  ];
  if (sharesOnlyCall(id)) {
    const sanctions = guildId ? guestSanctions(guildId, id) : [];
    return [[...profileItem, mentionItem(id, guildId)], voiceItems(id, guildId), sanctions];
  }
  if (!hasAccount(id)) return [profileItem];
  return [
    [...profileItem, ...contactItems(target)],
    voiceItems(id, guildId),
    id === myId() ? ownItems(guildId) : relationshipItems(target),
    ...(guildId ? memberSections(guildId, id) : []),
  ];
}

/** The menu leaves out what the open profile card already shows. */
const isProfileOpen = (id: Id) => shownProfile()?.id === id;

const isOnScreen = (guildId: Id | undefined) => place().guild === (guildId ?? "@me");

function mentionItem(id: Id, guildId: Id | undefined): MenuItem | false {
  const mention = () => {
    closeOverlays();
    insertMention(id);
  };
  return isOnScreen(guildId) && canMention() && { text: text.mention, icon: "at", run: mention };
}

function contactItems({ id, guildId, at }: UserTarget): Section {
  const note: MenuItem = {
    text: notes[id] ? text.editNote : text.addNote,
    icon: "pencil",
    fold: "phone",
    run: () => showProfile(id, guildId, at, { focusNote: true }),
  };
  return [
    mentionItem(id, guildId),
    canMessage(id) && !isProfileOpen(id) && { text: profile.message, icon: "chat", run: () => messageUser(id) },
    canMessage(id) && !users[id]?.bot && { text: text.call, fold: "phone", icon: "phone", run: () => callUser(id) },
    id !== myId() && !isProfileOpen(id) && note,
    ...((isOnScreen(guildId) && commandHooks()?.menu(2, id, hideProfile)) || []),
  ];
}

function ownItems(guildId: Id | undefined): Section {
  return [{ text: guildId ? text.editGuildProfile : profile.edit, icon: "palette", run: () => editProfile(guildId) }];
}

function relationshipItems({ id, guildId }: UserTarget): Section {
  const name = nameIn(guildId, id);
  const { blockTitle, blockText } = userProfile.confirm;
  const askToBlock = () =>
    confirm({ title: blockTitle({ name }), text: blockText, action: profile.block, run: () => block(id) });
  const items: Section = users[id]?.bot ? [] : friendItems(id, name);
  if (isBlocked(id)) items.push({ text: friends.unblock, icon: "check", run: () => void attempt(() => unfriend(id)) });
  else items.push({ text: profile.block, icon: "ban", run: askToBlock });
  if (guildId && memberOf(guildId, id)) {
    const run = () => openDialog({ kind: "report", guildId, userId: id });
    items.push({ text: profile.report, fold: "phone", icon: "warning", run });
  }
  return items;
}

function friendItems(id: Id, name: string): MenuItem[] {
  const { unfriendTitle, unfriendText } = userProfile.confirm;
  const askToRemove = () =>
    confirm({ title: unfriendTitle({ name }), text: unfriendText, action: profile.remove, run: () => unfriend(id) });
  switch (relationships[id]?.type) {
    case RelationshipType.FRIEND:
      return [
        { text: people.nickname.action, fold: "phone", icon: "pencil", run: () => openDialog({ kind: "friend", userId: id }) },
        { text: profile.remove, fold: "phone", icon: "close", run: askToRemove },
      ];
    case RelationshipType.INCOMING:
      return [{ text: profile.accept, icon: "check", run: () => void attempt(() => befriend(id)) }];
    case RelationshipType.OUTGOING:
      return [{ text: text.cancelRequest, fold: "phone", icon: "close", run: () => void attempt(() => unfriend(id)) }];
    case RelationshipType.BLOCKED:
      return [];
    default:
      return [{ text: profile.add, fold: "phone", icon: "plus", run: () => sendFriendRequest(id) }];
  }
}
