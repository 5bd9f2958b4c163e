// Decides whether a file opens in the browser's PDF viewer.
import { hostedUrl } from "../../../core/api/cdn.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { isAppleApp } from "../../../ui/install.ts";

/** Until 18.4, Safari shows a blank page for a PDF in a sandbox. */
const OLD_SAFARI = /Macintosh.* Version\/(1[0-7]\.|18\.[0-3]\b)/;

/** Return the address that opens a PDF, or nothing where it could only be saved, as on many Android phones. */
export function pdfUrl(file: Attachment): string | undefined {
  // In the installed iPhone app, the viewer would have no way back.
  const hasViewer = navigator.pdfViewerEnabled && !isAppleApp() && !OLD_SAFARI.test(navigator.userAgent);
  const url = hostedUrl(file.url);
  return hasViewer && url && file.content_type === "application/pdf" ? `${url}&inline=true` : undefined;
}
