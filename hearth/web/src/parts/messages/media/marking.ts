// Tells the parts of a search result which words to highlight.
import { createContext } from "solid-js";
import type { Marker } from "../markup/Markdown.tsx";

export const MarkerContext = createContext<() => Marker | undefined>(() => undefined);
