// A test of a microphone or a camera, which ends with its component.
import { onCleanup } from "solid-js";

export interface DeviceTest {
  /** Replace the running test. `open` returns the function that closes its device. Returns false if the test has ended meanwhile. */
  start(open: () => Promise<() => void>): Promise<boolean>;
  stop(): void;
}

/** Opening takes a moment. After a second click or a closed page, nothing else would close the device. */
export function createDeviceTest(): DeviceTest {
  let current: { close?: () => void } | undefined;
  function stop(): void {
    current?.close?.();
    current = undefined;
  }
  async function start(open: () => Promise<() => void>): Promise<boolean> {
    stop();
    const test: typeof current = {};
    current = test;
    test.close = await open();
    if (current !== test) test.close();
    return current === test;
  }
  onCleanup(stop);
  return { start, stop };
}
