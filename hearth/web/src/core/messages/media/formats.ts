// Recognizes image files by their content, because names and declared types are often wrong.

/** The `accept` value of image inputs. Windows knows HEIC files only by their extension. */
export const IMAGE_TYPES = "image/png,image/jpeg,image/gif,image/webp,image/avif,.heic,.heif";

/** JPEG, WebP, AVIF and HEIC. */
const OTHER_SIGNATURES = /^(\xff\xd8\xff|RIFF.{4}WEBP|.{4}ftyp(avi|he|mif|msf))/s;

export interface ImageFormat {
  type: "png" | "gif" | "other" | "unknown";
  /** The file may have several frames, of which a canvas would keep only the first. */
  animated: boolean;
}

export function sniffImage(header: Uint8Array): ImageFormat {
  const text = new TextDecoder("latin1").decode(header);
  if (text.startsWith("GIF8")) return { type: "gif", animated: true };
  if (text.startsWith("PNG", 1)) return { type: "png", animated: /acTL|IDAT/.exec(text)?.[0] === "acTL" };
  if (!OTHER_SIGNATURES.test(text)) return { type: "unknown", animated: false };
  const isAnimatedWebp = text.startsWith("WEBPVP8X", 8) && Boolean((header[20] ?? 0) & 2);
  return { type: "other", animated: isAnimatedWebp || text.startsWith("ftypavis", 4) };
}
