// Reads ThumbHashes: blurred previews of about 25 bytes (evanw.github.io/thumbhash). hearth/core/messages/files/thumbhash.py writes them.

/** Longer side of a preview in pixels. */
const SIDE = 32;

export interface Blur {
  width: number;
  height: number;
  /** Four bytes per pixel: red, green, blue and opacity. */
  pixels: Uint8ClampedArray<ArrayBuffer>;
}

/** A channel as its constant part, and its waves by their numbers across and down. */
type Channel = [constant: number, waves: [across: number, down: number, strength: number][]];

/** Return the preview that a hash describes, or null if the hash is invalid. */
export function blurOf(hash: Uint8Array): Blur | null {
  if (hash.length < 5) return null;
  const byte = (at: number) => hash[at] ?? 0;
  const first = byte(0) | (byte(1) << 8) | (byte(2) << 16);
  const second = byte(3) | (byte(4) << 8);
  const opaque = !(first >> 23);
  const wide = second >> 15 === 1;
  const [most, less] = [opaque ? 7 : 5, Math.max(1, second & 7)];
  const [nx, ny] = wide ? [most, less] : [less, most];
  let nibble = opaque ? 10 : 12;
  const channel = (constant: number, scale: number, across: number, down: number): Channel => {
    const waves: Channel[1] = [];
    for (let y = 0; y < down; y += 1) {
      for (let x = y ? 0 : 1; x * down < across * (down - y); x += 1) {
        const level = (byte(nibble >> 1) >> ((nibble & 1) * 4)) & 15;
        waves.push([x, y, (level / 7.5 - 1) * scale]);
        nibble += 1;
      }
    }
    return [constant, waves];
  };
  const light = channel((first & 63) / 63, ((first >> 18) & 31) / 31, Math.max(3, nx), Math.max(3, ny));
  // Rounding makes colours paler, so they get a quarter more.
  const yellow = channel(((first >> 6) & 63) / 31.5 - 1, (((second >> 3) & 63) / 63) * 1.25, 3, 3);
  const red = channel(((first >> 12) & 63) / 31.5 - 1, (((second >> 9) & 63) / 63) * 1.25, 3, 3);
  const opacity = opaque ? null : channel((byte(5) & 15) / 15, (byte(5) >> 4) / 15, 5, 5);

  const ratio = nx / ny;
  const width = Math.round(ratio > 1 ? SIDE : SIDE * ratio);
  const height = Math.round(ratio > 1 ? SIDE / ratio : SIDE);
  const cosines = (length: number) => Array.from({ length: 7 }, (_, wave) => Array.from({ length }, (_, at) => Math.cos((Math.PI / length) * (at + 0.5) * wave)));
  const [across, down] = [cosines(width), cosines(height)] as [number[][], number[][]];
  const pixels = new Uint8ClampedArray(width * height * 4);
  for (let y = 0, at = 0; y < height; y += 1) {
    for (let x = 0; x < width; x += 1, at += 4) {
      const value = ([constant, waves]: Channel) =>
        waves.reduce((sum, [cx, cy, strength]) => sum + 2 * strength * (across[cx]?.[x] ?? 0) * (down[cy]?.[y] ?? 0), constant);
      const [l, p, q] = [value(light), value(yellow), value(red)];
      const blue = l - (2 / 3) * p;
      const reddish = (3 * l - blue + q) / 2;
      pixels.set([reddish, reddish - q, blue, opacity ? value(opacity) : 1].map((part) => Math.min(1, Math.max(0, part)) * 255), at);
    }
  }
  return { width, height, pixels };
}
