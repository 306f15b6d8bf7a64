// clients/lint runs this from the root of the repository.
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import js from "@eslint/js";
import globals from "globals";
import ts from "typescript-eslint";

const folder = dirname(fileURLToPath(import.meta.url));

export default [
  js.configs.recommended,
  { files: ["**/*.js"], languageOptions: { sourceType: "commonjs", globals: globals.node } },
  { files: ["**/*.mjs"], languageOptions: { globals: globals.nodeBuiltin } },
  // These tests have functions that run in Chromium.
  { files: ["**/{browser,console,pictures}.js"], languageOptions: { globals: globals.browser } },
  ...ts.configs.recommendedTypeChecked.map((config) => ({ ...config, files: ["**/*.ts"] })),
  {
    files: ["**/*.ts"],
    languageOptions: { parserOptions: { project: "tsconfig.json", tsconfigRootDir: folder } },
    rules: { "max-len": ["error", 120] },
  },
];
