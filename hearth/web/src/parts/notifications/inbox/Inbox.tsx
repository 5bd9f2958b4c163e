// The inbox: mentions, channels with unread messages, and saved messages.
import { type JSX, Match, onMount, Suspense, Switch } from "solid-js";
import { later } from "../../../i18n/later.ts";
import { inboxCount } from "../../../store/notifications/counts.ts";
import { channelsWithNews } from "../../../store/notifications/unreadList.ts";
import { narrow } from "../../../ui/media.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Choice } from "../../../ui/Field.tsx";
import styles from "./Inbox.module.css";
import { Panel } from "../../shell/Panel.tsx";
import { Placeholder } from "../../shell/LoadStatus.tsx";
import { createEntrySignal } from "../../../ui/history/entries.ts";
import { markAllAsRead } from "../reading.ts";
import { Mentions } from "./Mentions.tsx";
import { Unread } from "./Unread.tsx";
import { Saved } from "./Saved.tsx";
import { type InboxTab as Tab, inboxTabRequest } from "../../shell/tabbedPages.ts";

const text = later.inbox;
/** The tab of the last visit. */
let last: Tab | null = null;

export default function Inbox(): JSX.Element {
  const first = (): Tab => (inboxCount() === 0 && channelsWithNews().length > 0 ? "unread" : "mentions");
  const [tab, setTab] = createEntrySignal<Tab>("inbox.tab", inboxCount() > 0 ? "mentions" : (last ?? first()));
  const show = (next: Tab) => {
    last = next;
    setTab(next);
  };
  inboxTabRequest.receive(show);
  let tabs!: HTMLDivElement;
  // The header's button keeps the focus, so that it can close the inbox again.
  if (!document.activeElement?.closest("button")) onMount(() => tabs.querySelector<HTMLElement>(":checked")?.focus({ preventScroll: true }));
  const choice = () => (
    <div ref={tabs} class={styles.tabs}>
      <Choice
        plain
        label={text.tabs}
        value={tab()}
        options={[["mentions", text.mentions], ["unread", text.unread], ["saved", text.saved]]}
        onChange={show}
      />
      {/* In a desktop's header, it would appear under the pointer that has opened the inbox. */}
      <IconButton icon="checkAll" label={text.readAll} onClick={markAllAsRead} />
    </div>
  );
  // A phone's tab bar already names the page, so the tabs take the place of the title.
  return (
    <Panel title={text.title} head={narrow() && choice()}>
      {!narrow() && choice()}
      <Suspense fallback={<Placeholder />}>
        <Switch>
          <Match when={tab() === "mentions"}>
            <Mentions />
          </Match>
          <Match when={tab() === "unread"}>
            <Unread />
          </Match>
          <Match when={tab() === "saved"}>
            <Saved />
          </Match>
        </Switch>
      </Suspense>
    </Panel>
  );
}
