// The menu of a message.
import { createSignal, type JSX, Show } from "solid-js";
import { textOf } from "../../core/bots/components.ts";
import { isThread } from "../../core/threads/threads.ts";
import { type Channel, type Id, isWebhook, type Message } from "../../core/api/types.ts";
import { markup } from "../../i18n/markup.ts";
import { messages as words } from "../../i18n/messages.ts";
import { threadLinks } from "../../i18n/threadLinks.ts";
import { may, mayIn } from "../../store/guilds/channels.ts";
import { dismissMessage } from "../../store/messages/ephemeral.ts";
import { myId } from "../../store/users/session.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { copy } from "../../ui/clipboard.ts";
import { Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";
import { commandHooks } from "../bots/commands/hooks.ts";
import { openDialog } from "../shell/dialogs.ts";
import { copyIdItem } from "../shell/copyId.ts";
import { joinSections } from "../shell/sections.ts";
import { messageAnswerItems } from "./answers/menu.ts";
import { activeComposer } from "./composer/active.ts";
import { copyWire } from "./editor/clipboard.ts";
import { albumItems, imageItems } from "./media/imageItems.ts";
import { MenuQuote } from "./MenuQuote.tsx";
import { canUndoMove, undoMove } from "./moves/undo.ts";
import { quickReactionItems } from "./reactions/quickReactionItems.tsx";
import { actionsOf, hidesEmbeds, isEphemeral, isWrittenByPerson } from "./messageMenu.ts";
import { isGuestPage } from "../../core/shell/storage.ts";

function linkTo(message: Message, guildId: Id | undefined): string {
  return `${publicOrigin()}/channels/${guildId ?? "@me"}/${message.channel_id}/${message.id}`;
}

function roleMenuItem(message: Message, of: Channel): MenuItem | false {
  const guildId = of.guild_id;
  if (!guildId || isThread(of) || !isWrittenByPerson(message) || !mayIn(guildId, "MANAGE_ROLES")) return false;
  return {
    text: words.roleMenu,
    icon: "role",
    fold: "always",
    run: () => openDialog({ kind: "roleMenu", guildId, message }),
  };
}

/** Return the menu of a message; a picker opens beside `row`. */
export function menuOf(message: Message, of: Channel, row: Element, pressed?: Element, canUndo = false): MenuItem[] {
  const can = actionsOf(message, of);
  const copying = [...albumItems(message), ...imageItems(message, row, pressed)];
  if (textOf(message))
    copying.push({ text: words.copyText, icon: "copy", run: () => void copyWire(textOf(message), of.guild_id) });
  if (isEphemeral(message))
    return joinSections(copying, [{ text: words.dismiss, icon: "close", run: () => dismissMessage(message) }]);
  const writerId = message.page?.editor_id ?? message.author.id;
  const canReport = isWrittenByPerson(message) && writerId !== myId() && !isGuestPage;
  const report = () => openDialog({ kind: "report", guildId: of.guild_id, userId: writerId, message });
  const canQuote = Boolean(can.reply && message.content && activeComposer(message.channel_id));
  return joinSections(
    [
      ...(can.quick ? quickReactionItems(message, of, can.quick, () => can.react?.(row)) : []),
      canUndo && { text: words.undo, icon: "move", run: () => void attempt(() => undoMove(of.guild_id as Id, message.id)) },
      can.reply && { text: words.reply, icon: "reply", run: can.reply },
      ...messageAnswerItems(message, of),
      can.edit && { text: words.edit, icon: "pencil", run: can.edit },
      can.edit &&
        message.author.id === myId() &&
        message.attachments.length > 0 && {
          text: words.editAttachments,
          icon: "clip",
          fold: "phone",
          run: () => openDialog({ kind: "attachments", message }),
        },
      can.forward && { text: words.forward, icon: "forward", run: can.forward },
      canQuote && { text: markup.quote.action, icon: "quote", fold: "always", run: () => openDialog({ kind: "quote", message }) },
      can.move && { text: words.move, icon: "move", fold: "phone", run: can.move },
      can.select && { text: words.select, icon: "check", run: can.select },
      can.thread && { text: threadLinks.start, icon: "thread", fold: "phone", run: can.thread },
      can.publish && { text: words.publish, icon: "megaphone", run: can.publish },
      can.endPoll && { text: words.endPoll, icon: "poll", run: can.endPoll },
    ],
    [
      ...copying,
      !isGuestPage && { text: words.copyLink, icon: "link", fold: "phone", run: () => void copy(linkTo(message, of.guild_id)) },
    ],
    [
      Boolean(message.reactions?.length) && {
        text: words.reactors,
        icon: "smile",
        run: () => openDialog({ kind: "reactors", message }),
      },
      can.pin && { text: message.pinned ? words.unpin : words.pin, icon: "pin", fold: "phone", run: can.pin },
      can.unread && { text: words.markUnread, icon: "eye", fold: "phone", run: can.unread },
      can.later && { text: words.save, icon: "bookmark", fold: "always", run: can.later },
      can.later && { text: words.remind, icon: "clock", fold: "always", run: () => openDialog({ kind: "remind", message }) },
      can.embeds && {
        text: hidesEmbeds(message) ? words.showEmbeds : words.removeEmbeds,
        icon: hidesEmbeds(message) ? "eye" : "close",
        fold: "phone",
        run: can.embeds,
      },
      isWebhook(message.author) &&
        !isGuestPage && {
          text: words.webhook,
          icon: "key",
          fold: "always",
          run: () => openDialog({ kind: "webhook", message }),
        },
      can.share && { text: message.page ? words.pageEditors : words.makePage, icon: "document", fold: "always", run: can.share },
      roleMenuItem(message, of),
      ...(commandHooks()?.menu(3, message.id) ?? []),
    ],
    [
      can.clearReactions && {
        text: words.clearReactions,
        icon: "close",
        bad: true,
        fold: "always",
        run: () => can.clearReactions?.(),
      },
      canReport && { text: words.report, icon: "warning", bad: true, fold: can.remove && "phone", run: report },
      can.remove && { text: words.delete, icon: "trash", bad: true, run: can.remove },
    ],
    [copyIdItem("message", message.id)],
  );
}

export default function ContextMenu(props: {
  message: Message;
  channel: Channel;
  row: Element;
  pressed?: Element;
  at: Spot;
  onClose: () => void;
}): JSX.Element {
  // The menu of a move's notice waits for the server, so that no item shifts under the pointer.
  const mustAsk = props.message.moved && may(props.channel, "MANAGE_MESSAGES");
  const [canUndo, setCanUndo] = createSignal(mustAsk ? undefined : false);
  if (mustAsk) canUndoMove(props.message, props.channel).then(setCanUndo, () => setCanUndo(false));
  return (
    <Show when={canUndo() !== undefined}>
      <Menu
        label={words.label}
        at={props.at}
        subject={<MenuQuote message={props.message} guildId={props.channel.guild_id} />}
        items={menuOf(props.message, props.channel, props.row, props.pressed, canUndo())}
        onClose={props.onClose}
      />
    </Show>
  );
}
