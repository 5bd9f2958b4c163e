// Says what a search's results may lack.
import { type JSX, Show } from "solid-js";
import { find } from "../../../actions/messages/search.ts";
import type { Id } from "../../../core/api/types.ts";
import { wordLocale } from "../../../core/time/time.ts";
import { common } from "../../../i18n/common.ts";
import { search as words } from "../../../i18n/search.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { search } from "../../../store/messages/search.ts";
import { Button } from "../../../ui/Button.tsx";
import styles from "./Search.module.css";

const MAX_NAMES = 3;

function listPlaces(ids: Id[]): string {
  const names = ids.flatMap((id) => guilds[id]?.name ?? []).slice(0, MAX_NAMES);
  const count = ids.length - names.length;
  if (count) names.push((names.length ? words.gaps.others : words.gaps.conversations)({ count }));
  return new Intl.ListFormat(wordLocale).format(names);
}

function describeGaps(): string {
  const { unavailable = [], unindexed = [], isBehind } = search;
  const sentences = [
    unavailable.length && words.gaps.unavailable({ places: listPlaces(unavailable) }),
    unindexed.length && words.gaps.unindexed({ places: listPlaces(unindexed) }),
    isBehind && words.gaps.behind,
  ];
  return sentences.filter(Boolean).join(" ");
}

export function Gaps(): JSX.Element {
  return (
    <Show when={search.phase === "there" && describeGaps()}>
      <div class={styles.gaps}>
        <p class="small" role="alert">
          {describeGaps()}
        </p>
        <Button onClick={() => void find()}>{common.tryAgain}</Button>
      </div>
    </Show>
  );
}
