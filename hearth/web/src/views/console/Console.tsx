// The frame of the operator's console: the list of pages, the open page, and the question for a proof.
import { createEffect, createSignal, For, type JSX, on, onCleanup, Show, Suspense } from "solid-js";
import { Dynamic } from "solid-js/web";
import { consoleFrame as text } from "../../i18n/console.ts";
import { Dialogs } from "../../parts/Dialogs.tsx";
import { proofAnswered, proofWanted } from "../../store/console.ts";
import { places } from "../../store/prefs.ts";
import { session } from "../../store/session.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { follow, navigate, path } from "../../ui/router.ts";
import styles from "./Console.module.css";
import { type ConsolePage, GROUPS, PAGES } from "./pages.ts";
import { ProofQuestion } from "./ProofQuestion.tsx";

const close = () => navigate(places()[""] ?? "/channels/@me");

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
  // On phones a button opens the list of pages, in place of the page.
  const [listed, setListed] = createSignal(false);
  let main!: HTMLElement;
  const show = () => {
    setListed(false);
    main.scrollTo(0, 0);
    main.focus();
  };
  createEffect(on(() => parts().slice(0, 2).join("/"), show, { defer: true }));
  createEffect(() => {
    document.title = `${page().title} · ${text.title} · Hearth`;
  });
  onCleanup(() => proofAnswered(false));
  return (
    <div class={styles.frame} data-listed={listed() || undefined}>
      <a class={styles.skip} href="#console-page" onClick={(event) => (event.preventDefault(), show())}>
        {text.skip}
      </a>
      <nav class={styles.nav} aria-label={text.title}>
        <div class={styles.head}>
          <IconButton icon="back" label={text.close} onClick={close} />
          <h2 class="cut grow">{text.title}</h2>
          <Button class={styles.opener} icon="menu" aria-expanded={listed()} aria-controls="console-pages" onClick={() => setListed(!listed())}>
            {text.pages}
          </Button>
        </div>
        <div id="console-pages" class={styles.groups}>
          <For each={GROUPS.filter((group) => PAGES.some((one) => one.group === group))}>
            {(group) => (
              <div>
                <h3 classList={{ unseen: group === "start" }}>{text.groups[group]}</h3>
                <ul>
                  <For each={PAGES.filter((one) => one.group === group)}>
                    {(one) => (
                      <li>
                        <a href={`/console/${one.name}`} aria-current={one === page() ? "page" : undefined} onClick={(event) => (follow(event), show())}>
                          <Icon name={one.icon} size={18} /> {one.title}
                        </a>
                      </li>
                    )}
                  </For>
                </ul>
              </div>
            )}
          </For>
        </div>
      </nav>
      <main ref={main} id="console-page" class={styles.main} tabindex="0" aria-label={page().title}>
        <Suspense>
          <Dynamic component={page().view} rest={parts().slice(1)} />
        </Suspense>
      </main>
      <Dialogs />
      <Show when={proofWanted()}>
        <ProofQuestion />
      </Show>
    </div>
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
