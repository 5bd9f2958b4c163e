// Says how much of the encrypted conversations a search covers, and continues one that runs on the device.
import { type JSX, Show } from "solid-js";
import { continueOnDevice } from "../../../actions/messages/search.ts";
import { createdMs } from "../../../core/api/snowflake.ts";
import { longDate } from "../../../core/time/time.ts";
import { search as words } from "../../../i18n/search.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";
import { privateList } from "../../../store/guilds/channels.ts";
import { search } from "../../../store/messages/search.ts";
import { Button } from "../../../ui/Button.tsx";
import styles from "./Search.module.css";

function describe(): string {
  const { everywhere, scan, oldestId, hasSkipped, fault } = search;
  if (everywhere) return privateList().some(({ id }) => isEncrypted(id)) ? words.encrypted.leftOut : "";
  if (!scan) return "";
  const skipped = hasSkipped && words.encrypted.locked;
  if (scan === "complete") return skipped || words.encrypted.complete;
  const reached = oldestId && words.encrypted.reached({ date: longDate(createdMs(oldestId)) });
  return [reached, skipped, fault].filter(Boolean).join(" ");
}

export function Coverage(): JSX.Element {
  const hasMore = () => search.scan === "running" || search.scan === "paused";
  return (
    <Show when={describe() || hasMore()}>
      <div class={styles.coverage}>
        <p class="soft small">{describe()}</p>
        <Show when={hasMore()}>
          <Button busy={search.scan === "running"} onClick={() => void continueOnDevice()}>
            {words.encrypted.older}
          </Button>
        </Show>
      </div>
    </Show>
  );
}
