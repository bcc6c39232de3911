// Loads the JavaScript of classic-level from one file, through the code cache. As installed it is about thirty modules in six packages, which
// take a twentieth of a short program's time. The addon is always the installed one. A program that imports classic-level later gets
// a second copy of the classes on the same addon.
const { existsSync } = require('node:fs');
const { createRequire } = require('node:module');
const { join } = require('node:path');
const { compile } = require('./code-cache.cjs');

/**
 * The exports of classic-level, or `undefined` where the installed modules have to serve: if the program has loaded those already, or if the
 * package has no file for the installed version.
 */
exports.loadLevel = () => {
  const installed = createRequire(__filename).resolve('classic-level');
  const levelRequire = createRequire(installed);
  const file = join(__dirname, `../libraries/classic-level-${levelRequire('./package.json').version}.cjs`);
  if (installed in levelRequire.cache || !existsSync(file)) return undefined;
  const level = {};
  compile(file, asScript).runInThisContext()(level, levelRequire);
  return level;
};

function asScript(text) {
  return `(function (exports, require) {${text}\n})`;
}
