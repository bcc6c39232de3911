export { compareCommands } from './command-comparison.ts';
export { sentenceOf } from './incompatibility.ts';
export {
  buildRelease,
  isAtLeast,
  type Release,
  type ReleaseNumber,
  releaseNumbers,
  testedReleases,
  testedReleasesSince,
} from './released-build.ts';
export { checkoutRoot, commandsOf, type Package, packageAt, publicPackages } from './workspace.ts';
