// Recent messages that mention the person.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { createResource } from "../../../ui/loading/resource.ts";
import { dismissMention, listMentions } from "../../../actions/messages/lists.ts";
import type { Message } from "../../../core/api/types.ts";
import { later } from "../../../i18n/later.ts";
import { isUnreadMention, standsOut } from "../../../store/notifications/reads.ts";
import { Button } from "../../../ui/Button.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { keepFresh } from "../../messages/keepFresh.ts";
import { Messages } from "../../shell/Panel.tsx";
import { MessageRow, Rows } from "./Row.tsx";
import { guilds } from "../../../store/guilds/guilds.ts";
import { place } from "../../../store/shell/place.ts";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import styles from "./Inbox.module.css";

const text = later.inbox;

const PAGE_SIZE = 25;

export function Mentions(): JSX.Element {
  const [include, setInclude] = createStore({ everyone: true, roles: true, everywhere: true });
  const [count, setCount] = createSignal(PAGE_SIZE);
  const [hasOlder, setHasOlder] = createSignal(false);
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const guildId = createMemo(() => guilds[place().guild ?? ""]?.id);
  const [list, { mutate, refetch }] = createResource(
    () => ({ everyone: include.everyone, roles: include.roles, guild_id: include.everywhere ? undefined : guildId(), wanted: count() }),
    async ({ wanted, ...filter }) => {
      const found = await listMentions(filter, wanted);
      setHasOlder(found.length === wanted);
      return found;
    },
  );
  const toggle = (key: keyof typeof include): MenuItem => ({ text: text[key], toggle: true, checked: include[key], run: () => setInclude(key, !include[key]) });
  const filters = () => [toggle("everyone"), toggle("roles"), ...(guildId() ? [toggle("everywhere")] : [])];
  keepFresh(() => loaded(list), refetch, (name, d) => name === "NOTIFICATION_PREFERENCES_UPDATE" || (name === "MESSAGE_CREATE" && standsOut(d as Message)));
  const dismiss = async (message: Message) => {
    await dismissMention(message.id);
    mutate((all) => all?.filter((one) => one.id !== message.id));
  };
  return (
    <>
      <Rows label={text.mentions}>
        <Messages found={list} icon="at" nothing={text.noMentions}>
          {(message) => <MessageRow message={message} isUnread={isUnreadMention(message)} clear={{ label: text.done, icon: "check", run: () => dismiss(message) }} />}
        </Messages>
      </Rows>
      <div class={styles.tools}>
        <Button kind="quiet" icon="sort" aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(event) => setMenu(below(event.currentTarget))}>
          {text.filter}
        </Button>
        <Show when={hasOlder()}>
          <Button data-more kind="quiet" busy={list.loading} onClick={() => setCount(count() + PAGE_SIZE)}>
            {text.older}
          </Button>
        </Show>
        <Show when={menu()}>{(at) => <Menu label={text.filter} at={at()} items={filters()} onClose={() => setMenu(null)} />}</Show>
      </div>
    </>
  );
}
