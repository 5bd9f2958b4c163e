// Packs files into one zip file while it is being sent. Nothing is compressed, so its size is known in advance.

export interface Named {
  /** The path in the zip file, with `/` between its parts. */
  path: string;
  content: Blob;
}

const READ_BYTES = 1 << 20;
const UTF8_AND_SIZES_FOLLOW = 0x0808;
const VERSION_64 = 45;
const FIRST_OF_1980 = 0x21;
const IN_EXTRA = 0xffffffff;
/** Bytes that each file takes besides its content and twice its name: header, sizes, and the row in the directory. */
const FILE_BYTES = 50 + 24 + 74;
const END_BYTES = 56 + 20 + 22;

const encoded = (text: string) => new TextEncoder().encode(text);

/** Return the size of the zip file. */
export function zipSize(files: Named[]): number {
  return files.reduce((sum, file) => sum + FILE_BYTES + 2 * encoded(file.path).length + file.content.size, END_BYTES);
}

/** Yield a blob from `start` on, in pieces. */
export async function* piecesOf(blob: Blob, start = 0): AsyncGenerator<Uint8Array> {
  for (let at = start; at < blob.size; at += READ_BYTES) yield new Uint8Array(await blob.slice(at, at + READ_BYTES).arrayBuffer());
}

/** Yield the zip file from `start` on. The files before are read too, because the directory needs their checksums. */
export async function* zipped(files: Named[], start = 0): AsyncGenerator<Uint8Array> {
  let at = 0;
  for await (const piece of whole(files)) {
    if (at + piece.length > start) yield piece.subarray(Math.max(0, start - at));
    at += piece.length;
  }
}

/** Yield the zip file. All sizes have 64 bits. */
async function* whole(files: Named[]): AsyncGenerator<Uint8Array> {
  const sums: number[] = [];
  const common = (crc: number, name: Uint8Array): Field[] => [[2, VERSION_64], [2, UTF8_AND_SIZES_FOLLOW], [4, 0], [2, FIRST_OF_1980], [4, crc], [4, IN_EXTRA], [4, IN_EXTRA], [2, name.length]];
  for (const { path, content } of files) {
    const name = encoded(path);
    yield record([4, 0x04034b50], ...common(0, name), [2, 20], name, [2, 1], [2, 16], [8, 0], [8, 0]);
    let crc = 0;
    for await (const piece of piecesOf(content)) {
      crc = crc32(piece, crc);
      yield piece;
    }
    sums.push(crc);
    yield record([4, 0x08074b50], [4, crc], [8, content.size], [8, content.size]);
  }
  let offset = 0;
  let listed = 0;
  for (const [index, { path, content }] of files.entries()) {
    const name = encoded(path);
    const sizes: Field[] = [[2, 1], [2, 24], [8, content.size], [8, content.size], [8, offset]];
    const row = record([4, 0x02014b50], [2, VERSION_64], ...common(sums[index] ?? 0, name), [2, 28], [2, 0], [8, 0], [4, IN_EXTRA], name, ...sizes);
    yield row;
    offset += 50 + name.length + content.size + 24;
    listed += row.length;
  }
  yield record([4, 0x06064b50], [8, 44], [2, VERSION_64], [2, VERSION_64], [8, 0], [8, files.length], [8, files.length], [8, listed], [8, offset]);
  yield record([4, 0x07064b50], [4, 0], [8, offset + listed], [4, 1]);
  yield record([4, 0x06054b50], [4, 0], [2, 0xffff], [2, 0xffff], [4, IN_EXTRA], [4, IN_EXTRA], [2, 0]);
}

/** Bytes, or a number with its width in bytes. */
type Field = Uint8Array | [width: number, value: number];

function record(...fields: Field[]): Uint8Array {
  const bytes = (field: Field) => (field instanceof Uint8Array ? [...field] : Array.from({ length: field[0] }, (_, at) => Math.floor(field[1] / 256 ** at) % 256));
  return Uint8Array.from(fields.flatMap(bytes));
}

const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let sum = byte;
  for (let bit = 0; bit < 8; bit += 1) sum = sum & 1 ? 0xedb88320 ^ (sum >>> 1) : sum >>> 1;
  return sum;
});

/** Return the CRC-32 of bytes that follow those with the checksum `before`. */
export function crc32(bytes: Uint8Array, before = 0): number {
  let sum = ~before;
  for (let at = 0; at < bytes.length; at += 1) sum = (TABLE[(sum ^ (bytes[at] as number)) & 0xff] as number) ^ (sum >>> 8);
  return ~sum >>> 0;
}
