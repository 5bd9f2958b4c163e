// Names a device by its browser and operating system.
import { settings } from "../../i18n/settings.ts";

const text = settings.devices;

export function deviceName({ platform, os }: { platform?: string | null; os?: string | null }): string {
  return platform && os ? text.on({ browser: platform, system: os }) : platform || os || text.unknown;
}
