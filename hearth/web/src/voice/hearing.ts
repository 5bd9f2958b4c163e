// Plays the sound of others on the chosen speaker, each at the volume that the person set.
import { listDevices, onDevices } from "./devices.ts";
import { createPlayer, type Player } from "./playback/player.ts";
import { keepPlaying } from "./playback/resume.ts";

/** The prefix of section names of the direct connection. */
export const DIRECT = "direct ";

export class Hearing {
  private readonly slots = new Map<string, Player>();
  /** Section → the user whose sound it carries. It may be known before the track exists. */
  private readonly owners = new Map<string, { userId: string; screen: boolean }>();
  private readonly volumeOf: (userId: string, screen: boolean) => number;
  private readonly duckingOf: (userId: string) => number;
  private readonly forgetDevices = onDevices(() => void this.route());
  private context: AudioContext | null = null;
  private releaseContext = () => {};
  /** The user whose sound is played from the direct connection. */
  private near = "";
  private deaf = false;
  private speaker = "";
  /** The speaker in use: the default while the chosen one is unplugged. */
  private deviceId = "";

  /** `volumeOf` returns percent, for a user's voice or the sound of their screen. `duckingOf` returns a factor for the voice. */
  constructor(volumeOf: (userId: string, screen: boolean) => number, duckingOf = (_userId: string) => 1) {
    this.volumeOf = volumeOf;
    this.duckingOf = duckingOf;
  }

  add(mid: string, source: MediaStreamTrack | AudioNode): void {
    const player = createPlayer(source, () => this.getContext());
    player.setDevice(this.deviceId);
    this.slots.set(mid, player);
    this.adjust();
  }

  /** Note whose sound a section carries. */
  assign(mid: string, userId: string, screen: boolean): void {
    this.owners.set(mid, { userId, screen });
    this.adjust();
  }

  /** Play somebody from the direct connection only, which is silent otherwise. "" is nobody. */
  prefer(userId: string): void {
    this.near = userId;
    this.adjust();
  }

  /** Remove the sections of the direct connection. */
  part(): void {
    this.near = "";
    for (const [mid, player] of [...this.slots].filter(([name]) => name.startsWith(DIRECT))) {
      player.close();
      this.slots.delete(mid);
      this.owners.delete(mid);
    }
    this.adjust();
  }

  /** Remove the sections of the server's connection, which is being replaced. */
  reset(): void {
    for (const mid of [...this.slots.keys(), ...this.owners.keys()].filter((name) => !name.startsWith(DIRECT))) {
      this.slots.get(mid)?.close();
      this.slots.delete(mid);
      this.owners.delete(mid);
    }
  }

  /** Apply changed volumes, or deafness. */
  adjust(deaf = this.deaf): void {
    this.deaf = deaf;
    for (const [mid, player] of this.slots) {
      const { userId = "", screen = false } = this.owners.get(mid) ?? {};
      const near = userId !== "" && userId === this.near;
      const ducking = userId && !screen ? this.duckingOf(userId) : 1;
      player.setVolume(deaf || near !== mid.startsWith(DIRECT) ? 0 : this.volumeOf(userId, screen), ducking);
    }
  }

  /** Play on another speaker. "" is the system's default. */
  useSpeaker(id: string): void {
    if (id === this.speaker) return;
    this.speaker = id;
    void this.route();
  }

  /** Use the chosen speaker if it is available. Browsers may hide speakers until the microphone is open. */
  async route(): Promise<void> {
    const outputs = this.speaker ? (await listDevices()).outputs : [];
    this.deviceId = outputs.some(({ id }) => id === this.speaker) ? this.speaker : "";
    for (const player of this.slots.values()) player.setDevice(this.deviceId);
  }

  close(): void {
    for (const player of this.slots.values()) player.close();
    this.slots.clear();
    this.owners.clear();
    this.forgetDevices();
    this.releaseContext();
    void this.context?.close();
    this.context = null;
  }

  private getContext(): AudioContext {
    if (!this.context) {
      this.context = new AudioContext();
      // Players bypass the context while it does not run.
      this.context.onstatechange = () => this.adjust();
      this.releaseContext = keepPlaying(this.context);
    }
    return this.context;
  }
}
