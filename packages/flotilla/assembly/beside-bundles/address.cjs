// What the bundles have in the place of `import.meta.url`. A program that a bundler has made into an ES module has no `__filename`.
exports.url =
  typeof __filename === 'string' ? require('node:url').pathToFileURL(__filename).href : require('./address.mjs').url;
