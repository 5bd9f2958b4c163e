// Installs the chunk loader, before any module can import a chunk.
import "../../api/chunks.ts";
