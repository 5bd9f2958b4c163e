// The strips under the header of the main window.
import { createEffect, createSignal, type JSX, onCleanup, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { keyStatus } from "../../store/e2ee/keys.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { place } from "../../store/shell/place.ts";
import { serverAlerts } from "../../store/console/serverAlerts.ts";
import { securityAlerts } from "../../store/users/securityAlerts.ts";
import { viewing } from "../../store/moderation/viewAs.ts";
import { own } from "../../store/voice/voice.ts";
import { Connection } from "./Connection.tsx";
import { Banners } from "./Banners.tsx";

const VoiceStrip = lazy(() => import("../voice/VoiceStrip.tsx"));
const loadHints = () => import("./hints/Hints.tsx");
const Hints = lazy(loadHints);
const [hintsLoaded, setHintsLoaded] = createSignal(false);
const Notices = lazy(() => import("../community/welcome/Notices.tsx"));
const VerificationNotice = lazy(() => import("../community/welcome/VerificationNotice.tsx"));
const ServerAlerts = lazy(() => import("../console/ServerAlerts.tsx"));
const SecurityAlert = lazy(() => import("../users/SecurityAlert.tsx"));
const KeyBanner = lazy(() => import("../e2ee/KeyBanner.tsx"));
const ViewBanner = lazy(() => import("../moderation/members/ViewBanner.tsx"));

/** The height of the strips in pixels, so that a call's floating video can stay below them. */
export const [stripsHeight, setStripsHeight] = createSignal(0);

function measureInCalls(strips: HTMLElement): void {
  createEffect(() => {
    if (own.phase === "none") return;
    const observer = new ResizeObserver(() => setStripsHeight(strips.offsetHeight));
    observer.observe(strips);
    onCleanup(() => observer.disconnect());
  });
}

/** Load the hints, and show them from then on. */
export const showHints = (): Promise<unknown> => loadHints().then(() => setHintsLoaded(true));

/** Under the header: the controls of a call and of the page (`bar`), then one banner at most. */
export function Under(props: { bar?: JSX.Element; children?: JSX.Element }): JSX.Element {
  const guild = () => guilds[place().guild ?? ""];
  /** The community, if it greets newcomers or has paused anything. */
  const guarded = () => {
    const one = guild();
    return one?.incidents_data || one?.features?.some((feature) => /GATE|ONBOARDING|WELCOME|GUIDE/.test(feature)) ? one : undefined;
  };
  return (
    <div ref={measureInCalls} data-under-header>
      <Show when={own.phase !== "none"}>
        <Suspense>
          <VoiceStrip />
        </Suspense>
      </Show>
      <Suspense>{props.bar}</Suspense>
      <Banners>
        <Suspense>{props.children}</Suspense>
        <Connection />
        <Show when={viewing()}>
          <Suspense>
            <ViewBanner />
          </Suspense>
        </Show>
        <Show when={guarded()} keyed>
          {(one) => (
            <Suspense>
              <Notices guild={one} />
            </Suspense>
          )}
        </Show>
        <Show when={guild()?.verification_level ? guild() : undefined} keyed>
          {(one) => (
            <Suspense>
              <VerificationNotice guild={one} />
            </Suspense>
          )}
        </Show>
        <Show when={securityAlerts().length}>
          <Suspense>
            <SecurityAlert />
          </Suspense>
        </Show>
        <Show when={keyStatus()}>
          <Suspense>
            <KeyBanner />
          </Suspense>
        </Show>
        <Show when={serverAlerts().length}>
          <Suspense>
            <ServerAlerts />
          </Suspense>
        </Show>
        <Show when={hintsLoaded()}>
          <Suspense>
            <Hints />
          </Suspense>
        </Show>
      </Banners>
    </div>
  );
}
