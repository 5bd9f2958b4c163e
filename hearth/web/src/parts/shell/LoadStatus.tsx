// Shows slow and failed loads: in place of a page or panel, or else in a bar above the page.
import { createMemo, createSignal, type JSX, onCleanup, Show } from "solid-js";
import { logInToProxy } from "../../actions/shell/proxyLogin.ts";
import { common } from "../../i18n/common.ts";
import { session } from "../../store/users/session.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { failures, isTransient, type Load, retryFailures, showInline, unreportedFailures } from "../../ui/loading/failures.ts";
import { pendingComponents } from "../../ui/loading/lazy.ts";
import styles from "../../ui/loading/loading.module.css";
import { reload } from "./update.ts";
import { translationFailed } from "../../i18n/index.ts";
import { onLink } from "../../core/api/link.ts";
import { restartImages, retryImages } from "../../ui/loading/images.ts";

/** A spinner for a shorter wait would only flicker. */
const SPINNER_DELAY_MS = 200;
const BAR_DELAY_MS = 800;

/** Texts are read once, so only a reload can translate them. */
const TRANSLATION: Load = { kind: "code", error: () => true, loading: () => false, retry: reload };

const [placeholders, setPlaceholders] = createSignal(0);
const isCode = (load: Load) => load.kind === "code";

function Delayed(props: { ms: number; children: JSX.Element }): JSX.Element {
  const [due, setDue] = createSignal(false);
  const timer = setTimeout(() => setDue(true), props.ms);
  onCleanup(() => clearTimeout(timer));
  return <Show when={due()}>{props.children}</Show>;
}

const Spinner = () => <span class={styles.spinner} role="progressbar" aria-label={common.loading} />;

function Failure(props: { loads: Load[] }): JSX.Element {
  // Retrying can't help if an upgrade has removed the code, or if the browser has cached a failed import.
  const needsReload = () => props.loads.some((load) => !isTransient(load.error()));
  return (
    <>
      <span role="alert">{common.loadFailed}</span>
      <Button busy={props.loads.every((load) => load.loading())} onClick={() => (needsReload() ? reload() : retryFailures())}>
        {needsReload() ? common.reloadPage : common.tryAgain}
      </Button>
    </>
  );
}

/** The `Suspense` fallback of a page or panel. `children` replace the spinner. */
export function Placeholder(props: { children?: JSX.Element }): JSX.Element {
  showInline(isCode);
  setPlaceholders((count) => count + 1);
  onCleanup(() => setPlaceholders((count) => count - 1));
  return (
    <div class={styles.placeholder}>
      <Show when={!failures().some(isCode)} fallback={<Failure loads={failures().filter(isCode)} />}>
        {props.children ?? (
          <Delayed ms={SPINNER_DELAY_MS}>
            <Spinner />
          </Delayed>
        )}
      </Show>
    </div>
  );
}

function Bar(props: { children: JSX.Element }): JSX.Element {
  const bar = (
    <div popover="manual" role="status" class={styles.bar}>
      {props.children}
    </div>
  ) as HTMLElement;
  // A modal dialog makes everything outside of it inert.
  const attach = () => {
    const parent = [...document.querySelectorAll("dialog[open]")].at(-1) ?? document.body;
    if (bar.parentNode === parent) return;
    parent.append(bar);
    bar.showPopover();
  };
  const observer = new MutationObserver(attach);
  observer.observe(document.body, { subtree: true, childList: true, attributeFilter: ["open"] });
  attach();
  onCleanup(() => {
    observer.disconnect();
    bar.remove();
  });
  return null;
}

function ProxyLogin(): JSX.Element {
  return (
    <Bar>
      <span role="alert">{common.proxyLogin}</span>
      <Button kind="primary" onClick={logInToProxy}>
        {common.logInAgain}
      </Button>
    </Bar>
  );
}

function retryAll(): void {
  retryFailures();
  retryImages();
}

/** Report the loads that have no place of their own, such as a menu's code, and retry all when the network is back. */
export function LoadStatus(): JSX.Element {
  const [dismissed, setDismissed] = createSignal<Load[]>([]);
  const shown = createMemo(() =>
    [...unreportedFailures(), ...(translationFailed ? [TRANSLATION] : [])].filter((load) => !dismissed().includes(load)),
  );
  onCleanup(onLink("recovered", retryAll));
  onCleanup(onLink("dead", () => restartImages("unfinished")));
  onCleanup(onLink("stale", () => restartImages("empty")));
  return (
    <Show when={!session.needsProxyLogin} fallback={<ProxyLogin />}>
      <Show when={shown().length}>
        <Bar>
          <Failure loads={shown()} />
          <IconButton icon="close" label={common.dismiss} onClick={() => setDismissed([...failures(), TRANSLATION])} />
        </Bar>
      </Show>
      <Show when={pendingComponents() && !placeholders() && !shown().length && !failures().some(isCode)}>
        <Delayed ms={BAR_DELAY_MS}>
          <Bar>
            <Spinner />
          </Bar>
        </Delayed>
      </Show>
    </Show>
  );
}
