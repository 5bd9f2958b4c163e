// Failures that the first page knows too. They stand apart from the state machine, which loads with the first call.
import { voice } from "../i18n/voice.ts";
import type { Failure } from "./machine.ts";

const text = voice.failure;

export const NO_ANSWER: Failure = { ...text.noAnswer, again: true, transient: true };
export const NO_ROUTE: Failure = { ...text.noRoute, again: true, check: true, transient: true };
export const MICROPHONE_SUSPENDED: Failure = { ...text.background, again: true };
