// Jest's jsdom environment hides these globals of Node, which the bundles and LevelDB's and gRPC's libraries need.
const { runInThisContext } = require('node:vm');

for (const name of ['TextDecoder', 'TextEncoder', 'clearImmediate', 'setImmediate', 'structuredClone']) {
  globalThis[name] ??= runInThisContext(name);
}
