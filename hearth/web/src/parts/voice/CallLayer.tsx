// The parts of a call that are on every screen.
import { type JSX, Show } from "solid-js";
import { callStatus } from "../../store/voice/status.ts";
import { own } from "../../store/voice/voice.ts";
import { narrow } from "../../ui/media.ts";
import { inMainWindow } from "../shell/pages.ts";
import { CallPill } from "./CallPill.tsx";
import { stayWords } from "./VoiceNotes.tsx";
import "./notices.ts";

export default function CallLayer(): JSX.Element {
  return (
    <>
      {/* For screen readers, wherever the voice panel is absent. */}
      <Show when={narrow() || !inMainWindow()}>
        <p class="unseen" role="status" data-voice={callStatus()}>
          {stayWords()}
        </p>
      </Show>
      <Show when={own.phase !== "failed"}>
        <CallPill />
      </Show>
    </>
  );
}
