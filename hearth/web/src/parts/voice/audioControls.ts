// The icon, label and action of the microphone and headphones buttons, in every bar that has them.
import { retryMicrophone, setDeafened, setMuted } from "../../actions/voice/voice.ts";
import { voice as text } from "../../i18n/voice.ts";
import { headphonesSign, microphoneSign, type OwnSign } from "../../store/voice/signs.ts";
import { isInCall, own, voiceOnOtherDevice } from "../../store/voice/voice.ts";
import type { IconName } from "../../ui/Icon.tsx";
import { say } from "../../ui/toast.tsx";

export interface AudioControl {
  icon: IconName;
  label: string;
  /** A restriction crosses the icon out without the color, so that the user's own choice stays visible. */
  state: "off" | undefined;
  onClick: () => void;
}

function toggle(sign: OwnSign, turnOff: (isOff: boolean) => void): void {
  // Another login must not open a microphone, so only this browser's tabs control a call.
  if (voiceOnOtherDevice()) return say(text.otherDevice);
  turnOff(!sign.isChosen);
  if (sign.restriction) say(sign.restriction);
}

export const toggleMute = (): void => toggle(microphoneSign(), setMuted);
export const toggleDeafen = (): void => toggle(headphonesSign(), setDeafened);

function labelOf(action: string, sign: OwnSign): string {
  const reason = voiceOnOtherDevice() ? text.otherDevice : sign.restriction;
  return reason ? text.actionWithReason({ action, reason }) : action;
}

export function microphoneControl(): AudioControl {
  const sign = microphoneSign();
  if (isInCall() && own.deafMic && !sign.isChosen) {
    return { icon: "micOff", label: text.noMicrophone, state: "off", onClick: retryMicrophone };
  }
  return {
    icon: sign.isChosen || sign.restriction ? "micOff" : "mic",
    label: labelOf(sign.isChosen ? text.unmute : text.mute, sign),
    state: sign.isChosen ? "off" : undefined,
    onClick: toggleMute,
  };
}

export function headphonesControl(): AudioControl {
  const sign = headphonesSign();
  return {
    icon: sign.isChosen || sign.restriction ? "earsOff" : "ears",
    label: labelOf(sign.isChosen ? text.undeafen : text.deafen, sign),
    state: sign.isChosen ? "off" : undefined,
    onClick: toggleDeafen,
  };
}
