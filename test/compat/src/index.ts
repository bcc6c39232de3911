export { compareCommands } from './command-comparison.ts';
export { addedNames, compareEntries } from './entry-comparison.ts';
export { exceptions } from './exceptions.ts';
export { complaintsAbout } from './incompatibility.ts';
export { additions, comparedReleases, frozenEntries } from './public-surface.ts';
export {
  buildRelease,
  isAtLeast,
  type Release,
  type ReleaseNumber,
  releaseNumbers,
  testedReleases,
  testedReleasesSince,
} from './released-build.ts';
export { compileExamples, examplesIn } from './released-examples.ts';
export { releasedFields } from './released-fields.ts';
export { checkoutRoot, commandsOf, entriesOf, type Package, packageAt, publicPackages } from './workspace.ts';
