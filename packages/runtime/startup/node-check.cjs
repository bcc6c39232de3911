// Refuses a Node.js on which Flotilla would fail or give wrong results. Every entry of the package and every command makes this check first.
//
// It is CommonJS in old syntax, so that its message comes before the errors that an older Node.js finds in the other files.
const { runInNewContext } = require('node:vm');

const oldest = { major: 26, minor: 15 };
const version = process.versions.node;
const [major, minor] = version.split('.').map(Number);

function refusal() {
  const wanted = `Node.js ${oldest.major}.${oldest.minor} or later`;
  if (major < oldest.major || (major === oldest.major && minor < oldest.minor)) {
    return `Flotilla needs ${wanted}, and this is ${version}. Install it from https://nodejs.org/en/download`;
  }
  // A new context has no polyfill, and neither have the threads that decode values.
  if (runInNewContext("'Temporal' in globalThis")) return undefined;
  return (
    `Flotilla needs Temporal, and this Node.js ${version} was built or started without it. ` +
    `Install an official build of ${wanted} from https://nodejs.org/en/download`
  );
}

/** Why Flotilla does not run here; `undefined` if it does. */
exports.reason = refusal();

/** @throws {Error} with the code `unsupportedNode`. Node does not always repeat the error of a CommonJS file for a second `import`, so loading throws none. */
exports.checkNode = () => {
  if (exports.reason !== undefined) throw Object.assign(new Error(exports.reason), { code: 'unsupportedNode' });
};
