// The push-to-talk button of a touch screen, which has no key to hold.
import { type JSX, onCleanup } from "solid-js";
import { holdToTalk } from "../../actions/voice/voiceTalk.ts";
import { voice as text } from "../../i18n/voice.ts";
import { Button } from "../../ui/Button.tsx";

export function HoldToTalk(): JSX.Element {
  const release = () => holdToTalk(false);
  onCleanup(release);
  return (
    <Button
      kind="primary"
      icon="mic"
      wide
      style={{ "touch-action": "none", "user-select": "none" }}
      onPointerDown={(event) => {
        event.currentTarget.setPointerCapture(event.pointerId);
        holdToTalk(true);
      }}
      onLostPointerCapture={release}
      onKeyDown={({ key }) => holdToTalk(key === " " || key === "Enter")}
      onKeyUp={release}
      onBlur={release}
      onContextMenu={(event) => event.preventDefault()}
    >
      {text.notes.holdToTalk}
    </Button>
  );
}
