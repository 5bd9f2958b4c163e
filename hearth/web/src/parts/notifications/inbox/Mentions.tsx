// Recent messages that mention the person.
import { type JSX } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { dismissMention, listMentions } from "../../../actions/messages/messages.ts";
import type { Message } from "../../../core/api/types.ts";
import { later } from "../../../i18n/later.ts";
import { standsOut } from "../../../store/notifications/reads.ts";
import { Button } from "../../../ui/Button.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { attempt } from "../../../ui/toast.tsx";
import { jumpTo } from "../../messages/jump.ts";
import { keepFresh } from "../../messages/keepFresh.ts";
import { CardFoot, MessageCard, MessageList } from "../../shell/Panel.tsx";
import { whereIs } from "./unreadChannels.ts";

const text = later.inbox;

export default function Mentions(): JSX.Element {
  const [list, { mutate, refetch }] = createResource(listMentions);
  keepFresh(() => loaded(list), refetch, (name, d) => name === "NOTIFICATION_PREFERENCES_UPDATE" || (name === "MESSAGE_CREATE" && standsOut(d as Message)));
  const dismiss = (message: Message) =>
    attempt(() => dismissMention(message.id)).then((done) => done && mutate((all) => all?.filter((one) => one.id !== message.id)));
  return (
    <MessageList label={text.mentions} found={list} icon="at" nothing={text.noMentions}>
      {(message) => (
        <MessageCard message={message} where={whereIs(message.channel_id)}>
          <CardFoot>
            <Button onClick={() => jumpTo(message)}>{text.jump}</Button>
            <Button kind="quiet" onClick={() => void dismiss(message)}>
              {text.done}
            </Button>
          </CardFoot>
        </MessageCard>
      )}
    </MessageList>
  );
}
