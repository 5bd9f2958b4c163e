// Starts the chunk loader first. It and the texts import each other in the build, and only this order works.
import "../../api/chunks.ts";
