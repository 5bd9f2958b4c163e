// The storage that each community uses, in the console.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall, LONG } from "../../actions/console/console.ts";
import { bytes } from "../../core/time/duration.ts";
import { consoleFrame } from "../../i18n/console.ts";
import { consoleCommunities as text } from "../../i18n/consoleCommunities.ts";
import { Button } from "../../ui/Button.tsx";
import { attempt } from "../../ui/toast.tsx";
import { createList, Link, Page, Paged, Search } from "./pieces.tsx";
import styles from "./shared.module.css";
import { type Community, count } from "./shared.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";

const words = text.storage;
const title = consoleFrame.names.storage;

export default function Storage(): JSX.Element {
  const [query, setQuery] = createEntrySignal("console.storage.query", "");
  const list = createList<Community>("find_guilds", "guilds", () => ({ query: query(), by_size: true }), (_, skip) => ({ skip }));
  const share = (one: Community) => `${(100 * one.file_bytes) / (list.value()?.[0]?.file_bytes || 1)}%`;
  return (
    <Page title={title} intro={words.intro}>
      <Search label={text.search} onSearch={setQuery} />
      <Paged
        label={title}
        list={list}
        nothing={query() ? consoleFrame.noResults : text.none}
        columns={[
          {
            title: text.name,
            cell: (one) => (
              <>
                <Link to={`communities/${one.id}`}>{one.name}</Link>
                <span class={styles.share} style={{ "--share": share(one) }} />
              </>
            ),
          },
          { title: words.size, number: true, cell: (one) => bytes(one.file_bytes) },
          { title: text.files, number: true, cell: (one) => count(one.files) },
          { title: words.messages, number: true, cell: (one) => <Messages of={one} /> },
        ]}
      />
    </Page>
  );
}

/** Counting reads every message of a community, so it waits for a click. */
function Messages(props: { of: Community }): JSX.Element {
  const [usage, setUsage] = createSignal<{ messages: number; message_bytes: number }>();
  const [busy, setBusy] = createSignal(false);
  let result!: HTMLSpanElement;
  const measure = async () => {
    setBusy(true);
    await attempt(async () => {
      const found = await consoleCall<{ messages: number; message_bytes: number }>("measure_guild", { guild: props.of.id }, LONG);
      // The result replaces the button, so it takes the focus over.
      if (result.contains(document.activeElement)) result.focus();
      setUsage(found);
    });
    setBusy(false);
  };
  return (
    <span ref={result} tabindex="-1" aria-live="polite">
      <Show when={usage()} fallback={<Button busy={busy()} aria-label={words.measureOf({ name: props.of.name })} onClick={() => void measure()}>{words.measure}</Button>}>
        {(one) => <>{words.measured({ count: one().messages, size: bytes(one().message_bytes) })}</>}
      </Show>
    </span>
  );
}
