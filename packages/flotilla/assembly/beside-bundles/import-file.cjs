// Loads a user's module, which may await at its top level. In the bundles, every `import()` has become a `require`.
module.exports = (url) => import(/* webpackIgnore: true */ /* turbopackIgnore: true */ url);
