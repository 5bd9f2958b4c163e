// @vitest-environment happy-dom
import { afterEach, expect, test, vi } from "vitest";
import { createPlayer } from "./player.ts";

afterEach(() => void vi.unstubAllGlobals());

/** Return a player for a track, and a function that tells how loud it is and through how many paths it has gone. */
function start(platform: string) {
  const elements: FakeAudio[] = [];
  const gains: FakeNode[] = [];
  class FakeAudio extends EventTarget {
    volume = 1;
    muted = false;
    index = elements.push(this);
    play = async () => {};
    pause = () => (this.muted = true);
    matches = () => false;
  }
  class FakeNode {
    context = context;
    gain = { value: 1 };
    connect = (next: FakeNode) => next;
    disconnect = () => {};
  }
  const context: object = {
    state: "running",
    createMediaStreamSource: () => new FakeNode(),
    createMediaStreamDestination: () => new FakeNode(),
  };
  vi.stubGlobal("navigator", { platform, maxTouchPoints: 5 });
  vi.stubGlobal("Audio", FakeAudio);
  vi.stubGlobal("MediaStream", Object);
  vi.stubGlobal("DynamicsCompressorNode", FakeNode);
  vi.stubGlobal(
    "GainNode",
    class extends FakeNode {
      index = gains.push(this);
    },
  );
  const player = createPlayer({} as MediaStreamTrack, () => context as AudioContext);
  const play = (percent: number, ducking: number) => {
    player.setVolume(percent, ducking);
    const playing = elements.filter(({ muted }) => !muted);
    expect(playing).toHaveLength(1);
    const elementVolume = platform === "iPhone" ? 1 : playing[0]?.volume;
    return playing[0] === elements[0] ? elementVolume : gains.at(-1)?.gain.value;
  };
  return { player, play, gains };
}

test.each([
  ["Win32", 100, 0],
  ["Win32", 200, 1],
  ["iPhone", 100, 1],
  ["iPhone", 60, 1],
])("on %s at %d%%, a voice is ducked, and needs Web Audio %d times", (platform, percent, graphs) => {
  const { player, play, gains } = start(platform);
  const normal = play(percent, 1) as number;
  for (let round = 0; round < 2; round += 1) {
    expect(play(percent, 0.25)).toBeCloseTo(normal / 4);
    expect(play(percent, 1)).toBeCloseTo(normal);
  }
  expect(gains).toHaveLength(graphs);
  player.close();
});
