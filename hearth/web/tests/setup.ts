// `make test` runs all test files in one process, for speed. Each must still start with fresh stores and globals.
import { vi } from "vitest";

vi.useRealTimers();
vi.unstubAllGlobals();
vi.resetModules();
if (typeof document !== "undefined") {
  history.replaceState(null, "", "/");
  localStorage.clear();
  sessionStorage.clear();
}
