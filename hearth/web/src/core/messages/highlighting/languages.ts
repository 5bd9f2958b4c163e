// Maps the language of a code fence to a Prism grammar and the chunk that contains it.

/**
 * Each entry is a grammar's name followed by its aliases. Related grammars share a chunk, because they extend each
 * other: the files in grammars/ import a base grammar before its extensions.
 */
export const LANGUAGES = {
  web: [
    "markup html xml svg vue svelte", "css", "scss", "less", "javascript js mjs cjs node", "typescript ts mts", "jsx", "tsx",
  ],
  systems: [
    "c h", "cpp c++ cc hpp cxx arduino ino", "objectivec objc", "glsl", "go golang", "rust rs", "zig", "swift",
    "haskell hs", "elm",
  ],
  managed: ["java", "groovy", "kotlin kt kts", "scala", "dart", "csharp cs c#", "elixir ex exs"],
  scripting: ["python py python3", "gdscript gd", "ruby rb crystal", "lua luau", "perl pl", "php", "r", "julia jl"],
  shell: [
    "bash sh shell zsh fish console", "powershell ps1 pwsh", "batch bat cmd", "docker dockerfile", "makefile make", "cmake",
  ],
  data: [
    "json jsonc json5", "yaml yml", "toml", "ini conf cfg env properties", "nginx",
    "sql mysql postgres postgresql pgsql sqlite", "diff patch",
  ],
};

export interface Language {
  chunk: string;
  grammar: string;
}

export function findLanguage(name: string): Language | undefined {
  for (const [chunk, entries] of Object.entries(LANGUAGES)) {
    const grammar = entries.map((entry) => entry.split(" ")).find((names) => names.includes(name.toLowerCase()))?.[0];
    if (grammar) return { chunk, grammar };
  }
  return undefined;
}
