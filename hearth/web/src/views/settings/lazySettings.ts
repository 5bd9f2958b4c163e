// The settings window, loaded on demand. A screen that leads to it can preload it.
import { lazy } from "../../ui/loading/lazy.ts";

export const Settings = lazy(() => import("./Settings.tsx"));
