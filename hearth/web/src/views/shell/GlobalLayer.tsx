// The parts on every screen after login: shortcuts, the quick switcher, incoming calls and the call bar.
import { createEffect, createSignal, type JSX, onCleanup, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { closeDialog, dialog } from "../../parts/shell/dialogs.ts";
import { inMainWindow } from "../../parts/shell/keyboard/navigation.ts";
import { useShortcuts } from "../../parts/shell/keyboard/shortcuts.ts";
import { setSwitching, switching } from "../../parts/shell/keyboard/switcher.ts";
import { shareLastChannel } from "../../parts/shell/landing.ts";
import { knocks, own, ringing } from "../../store/voice/voice.ts";
import { KeyBuffer } from "../../ui/loading/KeyBuffer.ts";
import { serverConfig } from "../../store/shell/serverConfig.ts";
import { painted, whenSettled, whenWanted } from "../../store/shell/settled.ts";
import { isAtHome } from "../../parts/shell/pages.ts";
import { path } from "../../ui/router.ts";
import { say } from "../../ui/toast.tsx";
import { withdrawUndoOffer } from "../../ui/undoOffer.tsx";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { unseenAlertId } from "../../store/users/securityAlerts.ts";
import { keySyncCause } from "../../store/e2ee/keys.ts";
import { keyDialog } from "../../parts/e2ee/keyDialog.ts";
import styles from "./GlobalLayer.module.css";
import { CallStrip } from "../../parts/shell/CoverStrips.tsx";
import { isInPocket, setInPocket } from "../../parts/voice/pocket.ts";
import { Ringing } from "../../parts/voice/Ringing.tsx";
import { hasStagePrompt } from "../../parts/voice/stagePrompts.ts";
import { hasWaitingChanges, sendUnfinished } from "../../actions/messages/unfinished.ts";
import { playback, stopPlayback } from "../../parts/messages/playback/playback.ts";

const Switcher = lazy(async () => ({ default: (await import("../../parts/shell/keyboard/Switcher.tsx")).Switcher }));
const Keys = lazy(() => import("../../parts/shell/keyboard/Keys.tsx"));
const MiniPlayer = lazy(() => import("../../parts/messages/playback/MiniPlayer.tsx"));
const SsoReminder = lazy(() => import("../../parts/users/SsoReminder.tsx"));
const CallLayer = lazy(() => import("../../parts/voice/CallLayer.tsx"));
const NoticeToast = lazy(async () => ({
  default: (await import("../../parts/moderation/notices/NoticeBanner.tsx")).NoticeToast,
}));
const KeyDialogs = lazy(() => import("../../parts/e2ee/KeyDialogs.tsx"));
const PocketMode = lazy(() => import("../../parts/voice/PocketMode.tsx"));

export function GlobalLayer(): JSX.Element {
  useShortcuts();
  shareLastChannel();
  whenSettled(Switcher.preload);
  const sendChanges = () => sendUnfinished((text) => say(text, true));
  whenSettled(sendChanges);
  whenWanted(hasWaitingChanges, sendChanges);
  createBackgroundResource(unseenAlertId, async () =>
    (await import("../../actions/users/securityAlerts.ts")).checkSecurityAlerts(),
  );
  createBackgroundResource(
    () => painted() && keySyncCause(),
    async () => (await import("../../actions/e2ee/session.ts")).syncKeys(),
  );
  onCleanup(() => setSwitching(false));
  onCleanup(() => setInPocket(false));
  onCleanup(stopPlayback);
  onCleanup(withdrawUndoOffer);
  const hasCallBar = () => own.phase !== "none" && !inMainWindow();
  const [isSettled, setSettled] = createSignal(false);
  whenSettled(async () => setSettled(true));
  // Reports and bans shows the notices itself.
  const lacksBanners = () => (inMainWindow() ? isAtHome() : path() !== "/settings/cases");
  // With `:has()` on the root, every inserted element would restyle the whole page.
  const root = document.getElementById("root");
  createEffect(() => root?.toggleAttribute("data-call-bar", hasCallBar()));
  onCleanup(() => root?.removeAttribute("data-call-bar"));
  return (
    <>
      <Show when={hasCallBar()}>
        <div class={styles.callBar} data-region>
          <CallStrip />
        </div>
      </Show>
      <Show when={own.phase !== "none"}>
        <Suspense>
          <CallLayer />
        </Suspense>
      </Show>
      <Show when={isSettled() && lacksBanners()}>
        <Suspense>
          <NoticeToast />
        </Suspense>
      </Show>
      <Show when={isInPocket()}>
        <Suspense>
          <PocketMode />
        </Suspense>
      </Show>
      <Show when={playback()}>
        <Suspense>
          <MiniPlayer />
        </Suspense>
      </Show>
      <Show when={ringing().length || knocks().length || hasStagePrompt()}>
        <Ringing />
      </Show>
      <Show when={dialog()?.kind === "keys"}>
        <Suspense>
          <Keys onClose={closeDialog} />
        </Suspense>
      </Show>
      <Show when={serverConfig().has_sso && own.phase === "none" && inMainWindow()}>
        <Suspense>
          <SsoReminder />
        </Suspense>
      </Show>
      <Show when={keyDialog()}>
        <Suspense>
          <KeyDialogs />
        </Suspense>
      </Show>
      <Show when={switching()}>
        <Suspense fallback={<KeyBuffer target="dialog [role=combobox]" onCancel={() => setSwitching(false)} />}>
          <Switcher onClose={() => setSwitching(false)} />
        </Suspense>
      </Show>
    </>
  );
}
