// Replaces a shared screen's audio with that of an input device, for as long as the device exists.
import { reasonOf } from "../core/api/refusal.ts";
import { findStreamInput } from "../core/voice/streamAudio.ts";
import { voiceDevices as text } from "../i18n/voiceDevices.ts";
import { type Device, listDevices, onDevices, openStreamInput } from "./devices.ts";
import { GuardedInput } from "./guardedInput.ts";

/** Chromium on Linux notices a virtual device's arrival or removal only when a page lists the devices. */
const POLL_INTERVAL_MS = { capturing: 200, idle: 2_000 };
/** A capture that equals the default input this soon after its start wasn't moved there. Its device is the default. */
const FRESH_CAPTURE_MS = 5_000;

/**
 * Return whether the sound server may move a capture to the default microphone, unnoticed. It does so when the device
 * goes, or when the device was the default and another takes its place. Firefox forbids such moves.
 */
const allowsMoves = (): boolean => navigator.userAgent.includes("Linux") && !navigator.userAgent.includes("Firefox/");

const joinIds = (inputs: Device[]): string => inputs.map(({ id }) => id).join();

export interface StreamAudioListener {
  /** The screen has another audio track now, or none. `input` is the device that supplies it. */
  changed(input?: Device): void;
  /** The device carries the same sound as the default input, so it isn't sent. */
  refused(input: Device): void;
  notify(message: string): void;
}

export class StreamAudio {
  private readonly screen: MediaStream;
  private readonly listener: StreamAudioListener;
  /** The audio that the browser captures with the screen. It returns when the device goes. */
  private readonly screenTrack: MediaStreamTrack | undefined;
  private readonly forgetDevices = onDevices(() => void this.update());
  private choice = "";
  /** The device that is open or being opened. One that has failed stays here, so that the browser doesn't keep asking. */
  private input: Device | undefined;
  private inputTrack: MediaStreamTrack | undefined;
  private guard: GuardedInput | undefined;
  /** The inputs that existed when the device was opened. */
  private inputIds = "";
  private openedAt = 0;
  private isClosed = false;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(screen: MediaStream, listener: StreamAudioListener) {
    this.screen = screen;
    this.listener = listener;
    this.screenTrack = screen.getAudioTracks()[0];
  }

  choose(choice: string): Promise<void> {
    this.choice = choice;
    // Choosing a failed device again is a second attempt.
    if (!this.inputTrack) this.input = undefined;
    return this.update();
  }

  close(): void {
    this.isClosed = true;
    this.input = undefined;
    clearTimeout(this.timer);
    this.forgetDevices();
    this.guard?.close();
    this.inputTrack?.stop();
    this.screenTrack?.stop();
  }

  private async update(): Promise<void> {
    const { inputs } = await listDevices();
    const input = findStreamInput(inputs, this.choice);
    if (this.isClosed) return;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => void this.update(), POLL_INTERVAL_MS[input ? "capturing" : "idle"]);
    const mayHaveMoved = this.inputTrack && allowsMoves() && joinIds(inputs) !== this.inputIds;
    if (input?.id === this.input?.id && !mayHaveMoved) return;
    if (inputs.some(({ id }) => id === this.input?.id)) this.send(undefined);
    else this.disconnected();
    this.input = input;
    this.inputIds = joinIds(inputs);
    if (input) await this.open(input, inputs);
  }

  /** A page can't see a change of the default, so it sends no device that is the default while there is another. */
  private async check(input: Device, equalsDefault: boolean): Promise<void> {
    if (equalsDefault) {
      this.send(undefined);
      if (performance.now() - this.openedAt > FRESH_CAPTURE_MS) this.input = undefined;
      else this.listener.refused(input);
    }
    await this.update();
  }

  private async open(input: Device, inputs: Device[]): Promise<void> {
    const isGuarded = allowsMoves();
    try {
      const media = await openStreamInput(input.id);
      // Chromium refuses a default that is an output's monitor, which is no microphone either.
      const defaultInput = isGuarded && inputs.length > 1 ? await openStreamInput("default").catch(() => undefined) : undefined;
      const [track] = media.getAudioTracks();
      if (!track || this.input !== input) {
        defaultInput?.getAudioTracks()[0]?.stop();
        return track?.stop();
      }
      track.addEventListener("ended", () => this.disconnected());
      this.openedAt = performance.now();
      this.send(track, isGuarded ? new GuardedInput(media, defaultInput, (isEqual) => this.check(input, isEqual)) : undefined);
    } catch (error) {
      if (this.input === input) this.listener.notify(`${text.streamInput.failed({ device: input.name })} ${reasonOf(error)}`);
    }
  }

  private disconnected(): void {
    if (!this.input || !this.inputTrack) return;
    this.listener.notify(text.streamInput.disconnected({ device: this.input.name }));
    this.input = undefined;
    this.send(undefined);
  }

  /** Send a device's track, through its guard if it has one, or else the screen's own. */
  private send(inputTrack: MediaStreamTrack | undefined, guard?: GuardedInput): void {
    if (inputTrack === this.inputTrack) return;
    this.guard?.close();
    this.guard = guard;
    this.inputTrack?.stop();
    this.inputTrack = inputTrack;
    for (const track of this.screen.getAudioTracks()) this.screen.removeTrack(track);
    const deviceAudio = guard?.track ?? inputTrack;
    if (deviceAudio) deviceAudio.contentHint = "music";
    const next = deviceAudio ?? this.screenTrack;
    if (next) this.screen.addTrack(next);
    this.listener.changed(inputTrack && this.input);
  }
}
