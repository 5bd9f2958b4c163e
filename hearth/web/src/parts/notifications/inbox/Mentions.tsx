// Recent messages that mention the person.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { createResource } from "../../../ui/loading/resource.ts";
import { dismissMention, listMentions, restoreMention } from "../../../actions/messages/lists.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { later } from "../../../i18n/later.ts";
import { isUnreadMention, standsOut } from "../../../store/notifications/reads.ts";
import { Button } from "../../../ui/Button.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { sayWithUndo } from "../../../ui/undoOffer.tsx";
import { undoOffer } from "../../../i18n/undoOffer.ts";
import { loaded } from "../../../ui/loaded.ts";
import { keepFresh } from "../../messages/keepFresh.ts";
import { Loading, Nothing } from "../../shell/Panel.tsx";
import { MessageRow, Rows } from "./Row.tsx";
import { guilds } from "../../../store/guilds/guilds.ts";
import { place } from "../../../store/shell/place.ts";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import styles from "./Inbox.module.css";

const text = later.inbox;

const PAGE_SIZE = 25;
const RELOAD_EVENTS = ["NOTIFICATION_PREFERENCES_UPDATE", "RECENT_MENTION_RESTORE"];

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
  // The rows stay while a reload fails.
  const messages = createMemo<Message[] | undefined>((before) => loaded(list) ?? before);
  const byId = createMemo(() => new Map(messages()?.map((one) => [one.id, one])));
  keepFresh(messages, refetch, (name, d) => RELOAD_EVENTS.includes(name) || (name === "MESSAGE_CREATE" && standsOut(d as Message)));
  const dismiss = async ({ id }: Message) => {
    await dismissMention(id);
    mutate(messages()?.filter((one) => one.id !== id));
    sayWithUndo(undoOffer.removedMention, async () => {
      await restoreMention(id);
      await refetch();
    });
  };
  const row = (id: Id) => (
    <Show when={byId().get(id)}>
      {(message) => <MessageRow message={message()} isUnread={isUnreadMention(message())} clear={{ label: text.done, icon: "check", run: () => dismiss(message()) }} />}
    </Show>
  );
  return (
    <>
      <Rows label={text.mentions} ids={[...byId().keys()]} row={row}>
        <LoadError of={list}>
          <Show when={messages()} fallback={<Loading />}>
            {byId().size === 0 && <Nothing icon="at">{text.noMentions}</Nothing>}
          </Show>
        </LoadError>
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
