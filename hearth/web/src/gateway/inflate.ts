// Decompresses the gateway's events (docs/bots/clients.md, "Compression").

const SEQUENCE_BYTES = 10;

/** Return the JSON of a binary frame. `dictionary` is the connection's first binary frame. */
export async function inflate(dictionary: ArrayBuffer, frame: ArrayBuffer): Promise<string> {
  // Browsers take no preset dictionary, so every event continues the dictionary's stream.
  const { readable, writable } = new DecompressionStream("deflate-raw");
  const [reader, writer, decoder] = [readable.getReader(), writable.getWriter(), new TextDecoder()];
  // The reader reports any error.
  void Promise.allSettled([writer.write(dictionary), writer.write(frame.slice(SEQUENCE_BYTES)), writer.close()]);
  let text = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read())
    text += decoder.decode(chunk.value, { stream: true });
  return `{"s":${decoder.decode(frame.slice(0, SEQUENCE_BYTES))}${text.slice(text.indexOf("\n"))}`;
}
