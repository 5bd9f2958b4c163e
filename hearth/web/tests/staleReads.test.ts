// Code that runs after an `await` must not read props, because its component may be gone.
import { globSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { findStaleReads } from "./support/staleReads.ts";

const SOURCES = `${import.meta.dirname}/../src`;

test.each([
  ["await save(); show(props.name);", true],
  ["await save(); const { name } = props;", true],
  ["if (await save()) show(props.name);", true],
  ["try { await save(); } catch { show(props.name); }", true],
  ["for (const id of ids) await save(props.name, id);", true],
  ["save().then(() => show(props.name));", true],
  ["return <Show when={a}>{(one) => <a onClick={async () => (await save(), one())} />}</Show>;", true],
  ["await save(props.name); props.onClose();", false],
  ["save().then(props.onClose);", false],
  ["if (early) return await save(); show(props.name);", false],
])("%s is stale: %s", (code, isStale) => {
  expect(findStaleReads(`async function run() { ${code} }`)).toHaveLength(Number(isStale));
});

test("no component reads a prop after it has waited", () => {
  const reads = globSync("**/*.tsx", { cwd: SOURCES }).flatMap((file) => {
    const source = readFileSync(`${SOURCES}/${file}`, "utf8");
    return /await|\.(then|catch|finally)\(/.test(source) ? findStaleReads(source).map((read) => `${file}:${read}`) : [];
  });
  expect(reads, "Read these before the `await`, or through a memo.").toEqual([]);
});
