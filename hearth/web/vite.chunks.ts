// Groups the client's code into a few chunks. A browser downloads all of them again after each upgrade.
import { join, relative } from "node:path";
import type { Plugin } from "vite";

const SOURCE = join(import.meta.dirname, "src");

/**
 * The areas of the client, by how soon a member needs them. An `import()` loads the first area that matches its path.
 *
 * An area's chunk has the code that only this area uses. Code that several use goes into the shared chunk of their
 * earliest stage, so no area waits for another area or for a later stage.
 */
const STAGES: Record<string, Record<string, RegExp[]>> = {
  first: {
    login: [/^views\/users\/auth\//, /^views\/guilds\/Invite\./, /\/passkeySignals\./],
    // What a conversation shows without a click.
    channel: [
      /^parts\/messages\/(Cards|embeds|gifs|markup\/highlight|media\/(FilePreview|VoiceMessage)|polls\/(Poll|Result))/,
      /^parts\/threads\/(Joined|Members|ThreadBar|ThreadPanel|UnderMessage)/,
      /\/(MemberList|GroupMembers|Voices|EventsEntry|Undelivered|AudienceBanners|RetentionBanner|Friends|offline)\./,
      // Its cryptography is in a worker, so encrypted messages don't wait for the `e2ee` area.
      /^actions\/e2ee\/opening\./,
    ],
  },
  everyday: {
    emoji: [/^core\/messages\/emoji\/index/],
    e2ee: [/^(core|actions|parts)\/e2ee\//],
    math: [/\/markup\/typeset\./],
    bots: [/^parts\/bots\/(answers|components|commands\/Commands)/, /\/automod\/Alert/],
    calls: [/^(actions\/|parts\/)?voice\/(?!recorder)/],
    guest: [/^views\/voice\/guests\//],
    viewer: [/\/Viewer\./],
    panels: [/\/(Search|Inbox|CatchUp|Pins|Gallery|ThreadList|Forum)\./],
    // Menus, pickers, profiles, banners and notifications.
    chat: [
      /^(actions|voice)\//,
      /^parts\/(messages|notifications|users|console|community|shell\/(?!Dialogs))/,
      /(Menu|Banner)\./,
    ],
  },
  occasional: {
    dialogs: [/^parts\//],
    onboarding: [/^views\/console\/setup\//, /\/(Welcome|UseTemplate|Discover|Move|Authorize|VoiceCheck|TalkButton)\./],
    settings: [/^views\/settings\/Settings/, /\/VoiceSettings\./],
  },
  admin: {
    console: [/^views\/console\//],
    community: [/\.tsx?$/],
  },
};

const AREAS = Object.entries(STAGES).flatMap(([stage, areas]) =>
  Object.entries(areas).map(([name, patterns]) => ({ stage, name, patterns })),
);

interface Graph {
  getModuleIds(): Iterable<string>;
  getModuleInfo(id: string): { importedIds: string[]; dynamicImporters: string[] } | null;
}

function withImports(roots: string[], graph: Graph): Set<string> {
  const modules = new Set(roots);
  for (const id of modules) {
    for (const imported of graph.getModuleInfo(id)?.importedIds ?? []) modules.add(imported);
  }
  return modules;
}

/** Return each module's chunk. Data, such as one language's emoji keywords, has no area and keeps its own file. */
function assignChunks(graph: Graph): Map<string, string> {
  const lazyModules = [...graph.getModuleIds()].filter((id) => graph.getModuleInfo(id)?.dynamicImporters.length);
  const roots = Map.groupBy(lazyModules, (id) =>
    AREAS.find((area) => area.patterns.some((pattern) => pattern.test(relative(SOURCE, id)))),
  );
  const chunks = new Map<string, string>();
  // The earliest area comes last, so that it names the shared chunk.
  for (const area of AREAS.toReversed()) {
    for (const id of withImports(roots.get(area) ?? [], graph)) {
      chunks.set(id, chunks.has(id) ? `shared-${area.stage}` : area.name);
    }
  }
  for (const id of withImports([join(import.meta.dirname, "index.html")], graph)) chunks.set(id, "base");
  return chunks;
}

/** Build the chunks, and load them through src/api/chunks.ts. */
export function areaChunks(): Plugin {
  let chunks = new Map<string, string>();
  return {
    name: "area-chunks",
    apply: "build",
    config: () => ({
      build: {
        // Vite would leave out a chunk that has no dependencies.
        modulePreload: {
          polyfill: false,
          resolveDependencies: (file, needed, { hostType }) => (hostType === "js" ? [...new Set([file, ...needed])] : needed),
        },
        rolldownOptions: {
          output: {
            entryFileNames: "assets/base-[hash].js",
            codeSplitting: {
              includeDependenciesRecursively: false,
              groups: [{ debugName: "areas", name: (id) => chunks.get(id) }],
            },
          },
        },
      },
    }),
    // The loader replaces Vite's, whose failed preloads would be cached like failed imports.
    transform: {
      filter: { id: /vite\/preload-helper/ },
      handler: () => `export { importChunk as __vitePreload } from ${JSON.stringify(join(SOURCE, "api/chunks.ts"))};`,
    },
    buildEnd() {
      chunks = assignChunks(this);
    },
    generateBundle: {
      order: "post",
      handler(_, bundle) {
        for (const file of Object.values(bundle)) {
          // V8 then compiles the whole chunk in the background as it arrives, instead of each function at its first call.
          if (file.type === "chunk" && file.isEntry) file.code = `//# allFunctionsCalledOnLoad\n${file.code}`;
        }
      },
    },
  };
}
