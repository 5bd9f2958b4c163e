// The account's recent logins and security changes.
import { createSignal, type JSX, Show } from "solid-js";
import { listSecurityEvents } from "../../../actions/users/securityAlerts.ts";
import type { SecurityEventObject } from "../../../core/api/schema.ts";
import { stamp } from "../../../core/time/time.ts";
import { securityEvents as text } from "../../../i18n/securityEvents.ts";
import { deviceName } from "../../../parts/users/deviceName.ts";
import { eventTitle } from "../../../parts/users/securityWords.ts";
import { today } from "../../../store/time/clock.ts";
import { newestEventId } from "../../../store/users/securityAlerts.ts";
import { session } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { Rows } from "../../../ui/Rows.tsx";
import { attempt } from "../../../ui/toast.tsx";
import layout from "../../settings/Settings.module.css";

const PAGE_SIZE = 20;

function factsOf(event: SecurityEventObject): string {
  const device = (event.os || event.platform) && deviceName(event);
  return [device, stamp(Date.parse(event.created_at), today())].filter(Boolean).join(" · ");
}

export function History(): JSX.Element {
  const [hasMore, setHasMore] = createSignal(false);
  const [busy, setBusy] = createSignal(false);
  const loadPage = async (before?: string) => {
    const page = (await listSecurityEvents(PAGE_SIZE, before)).events;
    setHasMore(page.length === PAGE_SIZE);
    return page;
  };
  // A new gateway session has missed the events before it.
  const [events, { mutate }] = createResource(
    () => `${session.sessionId} ${newestEventId()}`,
    () => loadPage(),
  );
  const loadMore = async () => {
    const shown = events.latest ?? [];
    setBusy(true);
    await attempt(async () => mutate([...shown, ...(await loadPage(shown.at(-1)?.id))]));
    setBusy(false);
  };
  return (
    <section class={layout.part} aria-label={text.title}>
      <h2>{text.title}</h2>
      <p class="soft">{text.intro}</p>
      <Rows found={events} nothing={text.none}>
        {(event) => (
          <span class="grow">
            <b>{eventTitle(event)}</b>
            <span class="soft small">{factsOf(event)}</span>
          </span>
        )}
      </Rows>
      <Show when={hasMore()}>
        <div>
          <Button busy={busy()} onClick={() => void loadMore()}>
            {text.more}
          </Button>
        </div>
      </Show>
    </section>
  );
}
