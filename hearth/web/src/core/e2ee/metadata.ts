// Finds the places where photos and videos say where they were taken. The server can't clean an encrypted file.

/** TIFF with most raw formats, the other raw formats, and JPEG XL. */
const RARE_PHOTOS = /^(II[*U]\0|IIRO|MM\0\*|FUJIFILM|.{4}ftypcrx|.{4}JXL )/s;
/** Exif as PNG, WebP and AVIF have it, text that may be compressed, and XMP's coordinates. */
const METADATA = /eXIf(II|MM)|EXIF.{4}(II|MM)|Exif\0|Raw profile|XML:com\.adobe|GPSL(at|ong)itude/s;
const SCAN_BYTES = 4 << 20;
const SCAN_OVERLAP = 16;

const BOX_HEADER_BYTES = 8;
/** A fragmented video has thousands of boxes, but its metadata comes first. */
const MAX_BOXES = 64;

const textOf = async (blob: Blob) => new TextDecoder("latin1").decode(await blob.arrayBuffer());

/** Return whether a file is a photo in a format that `sniffImage` doesn't know. */
export async function isRarePhoto(file: Blob): Promise<boolean> {
  return /^image\/(?!svg)/.test(file.type) || RARE_PHOTOS.test(await textOf(file.slice(0, 12)));
}

/** Return whether an animation may have a location. */
export async function hasMetadata(file: Blob): Promise<boolean> {
  for (let start = 0; start < file.size; start += SCAN_BYTES) {
    if (METADATA.test(await textOf(file.slice(start, start + SCAN_BYTES + SCAN_OVERLAP)))) return true;
  }
  return false;
}

/** Return the parts of a sequence of boxes. Tags become padding of the same size, because the index has absolute offsets. */
async function blankTags(boxes: Blob): Promise<BlobPart[]> {
  const parts: BlobPart[] = [];
  let rest = boxes;
  for (let count = 0; count < MAX_BOXES && rest.size >= 2 * BOX_HEADER_BYTES; count += 1) {
    const header = new DataView(await rest.slice(0, 2 * BOX_HEADER_BYTES).arrayBuffer());
    const type = await textOf(rest.slice(4, BOX_HEADER_BYTES));
    const size = header.getUint32(0) === 1 ? Number(header.getBigUint64(BOX_HEADER_BYTES)) : header.getUint32(0);
    if (size < BOX_HEADER_BYTES || size > rest.size) break;
    const content = rest.slice(BOX_HEADER_BYTES, size);
    if (type === "udta" || type === "meta") parts.push(rest.slice(0, 4), "free", new Uint8Array(content.size));
    else if (type === "moov" || type === "trak") parts.push(rest.slice(0, BOX_HEADER_BYTES), ...(await blankTags(content)));
    else parts.push(rest.slice(0, size));
    rest = rest.slice(size);
  }
  return [...parts, rest];
}

/** Return an MP4 or QuickTime video without its tags, where phones put the location. Other files stay as they are. */
export async function withoutVideoTags(file: File): Promise<File> {
  if (!file.type.startsWith("video/") || (await textOf(file.slice(4, 8))) !== "ftyp") return file;
  return new File(await blankTags(file), file.name, { type: file.type });
}
