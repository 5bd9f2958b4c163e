// Shows a lost connection and a call, with its open microphone, on a page that fills the screen.
import { type JSX, Show, Suspense } from "solid-js";
import { own } from "../../store/voice/voice.ts";
import { lazy } from "../../ui/loading/lazy.ts";
import { OfflineBanner } from "./Connection.tsx";

const CallBar = lazy(async () => ({ default: (await import("../voice/VoiceStrip.tsx")).CallBar }));

/** The call's strip, while there is a call. */
export function CallStrip(): JSX.Element {
  return (
    <Show when={own.phase !== "none"}>
      <Suspense>
        <CallBar />
      </Suspense>
    </Show>
  );
}

/** A phone's tab leaves the call's strip to the tab bar. */
export function CoverStrips(props: { class?: string; isTab?: boolean }): JSX.Element {
  return (
    <div class={props.class}>
      <Show when={!props.isTab}>
        <CallStrip />
      </Show>
      <OfflineBanner />
    </div>
  );
}
