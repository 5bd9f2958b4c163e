// Shows a lost connection and a call, with its open microphone, on a page that fills the screen.
import { type JSX, Show, Suspense } from "solid-js";
import { own } from "../../store/voice/voice.ts";
import { lazy } from "../../ui/loading/lazy.ts";
import { OfflineBanner } from "./Connection.tsx";

const CallBar = lazy(async () => ({ default: (await import("../voice/VoiceStrip.tsx")).CallBar }));

export function CoverStrips(props: { class?: string }): JSX.Element {
  return (
    <div class={props.class}>
      <Show when={own.phase !== "none"}>
        <Suspense>
          <CallBar />
        </Suspense>
      </Show>
      <OfflineBanner />
    </div>
  );
}
