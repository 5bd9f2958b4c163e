// The frame of the operator's console: the list of pages, the open page, and the question for a proof.
import { createEffect, type JSX, on, onCleanup, Show } from "solid-js";
import { Dynamic } from "solid-js/web";
import { consoleFrame as text } from "../../i18n/console.ts";
import { DialogHost } from "../../parts/shell/DialogHost.tsx";
import { proofAnswered, proofWanted } from "../../store/console/console.ts";
import { serverAlerts } from "../../store/console/serverAlerts.ts";
import { session } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { path } from "../../ui/router.ts";
import type { PageGroup } from "../../parts/shell/settingsPages.ts";
import { focusPage, SettingsLayout } from "../settings/SettingsLayout.tsx";
import styles from "./Console.module.css";
import { type ConsolePage, GROUPS, PAGES } from "./pages.ts";
import { ProofQuestion } from "./ProofQuestion.tsx";
import { ViewerHost } from "../../parts/messages/media/ViewerHost.tsx";
import { serverName } from "../../store/shell/identity.ts";
import { returnToMainWindow } from "../../parts/shell/keyboard/navigation.ts";

function alertBadge() {
  const count = serverAlerts().length;
  return count ? { count, words: text.alerts({ count }) } : undefined;
}

const pageGroups = () => GROUPS.map((group): PageGroup => [
  group === "start" ? "" : text.groups[group],
  PAGES.filter((page) => page.group === group).map(({ name, title, icon }) => ({ tab: name, name: title, icon, badge: name === "overview" ? alertBadge() : undefined })),
]);

const close = () => returnToMainWindow();

export default function Console(): JSX.Element {
  return (
    <Show when={session.me?.operator} fallback={<Closed />}>
      <Frame />
    </Show>
  );
}

function Frame(): JSX.Element {
  const parts = () => path().split("/").filter(Boolean).slice(1);
  const page = () => PAGES.find((one) => one.name === parts()[0]) ?? (PAGES[0] as ConsolePage);
  createEffect(on(() => parts().slice(0, 2).join("/"), focusPage, { defer: true }));
  createEffect(() => {
    document.title = `${page().title} · ${text.title} · ${serverName()}`;
  });
  onCleanup(() => proofAnswered(false));
  return (
    <>
      <SettingsLayout
        title={text.title}
        label={text.title}
        base="/console"
        area="console"
        groups={pageGroups()}
        currentTab={page().name}
        pageLabel={page().title}
        closeLabel={text.close}
        onClose={close}
        onSelect={focusPage}
      >
        <Dynamic component={page().view} rest={parts().slice(1)} />
      </SettingsLayout>
      <DialogHost />
      <ViewerHost />
      <Show when={proofWanted()}>
        <ProofQuestion />
      </Show>
    </>
  );
}

function Closed(): JSX.Element {
  return (
    <main class={styles.closed}>
      <Icon name="lock" size={40} />
      <h1>{text.closed.title}</h1>
      <p class="soft">{text.closed.text}</p>
      <Button kind="primary" onClick={close}>
        {text.closed.back}
      </Button>
    </main>
  );
}
