// The browser's autoplay rules, for screens, which may not import `voice/` themselves.
export { canPlayEffects, unlockEffectsOnGesture } from "../../voice/playback/effects.ts";
export { keepPlaying } from "../../voice/playback/resume.ts";
