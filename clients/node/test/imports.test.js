const { ok } = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { test } = require("node:test");

test("imports: there is no circle, not even of types", () => {
  const cleared = new Set();
  const visit = (file, path) => {
    ok(!path.includes(file), [...path, file].join(" imports "));
    if (cleared.has(file)) return;
    const source = readFileSync(`${__dirname}/../src/${file}.ts`, "utf8");
    for (const [, next] of source.matchAll(/"\.\/([\w-]+)"/g)) visit(next, [...path, file]);
    cleared.add(file);
  };
  visit("index", []);
  ok(cleared.has("state"));
});
