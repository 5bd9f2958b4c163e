// The speaker's line and button, which the first page doesn't need.
import { lazy } from "../../../ui/loading/lazy.ts";

const loadSpeaker = () => import("./Speaker.tsx");
export const SpeakerLine = lazy(() => loadSpeaker().then((module) => ({ default: module.SpeakerLine })));
export const SpeakerButton = lazy(() => loadSpeaker().then((module) => ({ default: module.SpeakerButton })));
