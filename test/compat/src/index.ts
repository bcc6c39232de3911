export { compareCommands } from './command-comparison.ts';
export { sentenceOf } from './incompatibility.ts';
export { buildPreviousRelease, type Release } from './released-build.ts';
export { checkoutRoot, commandsOf, type Package, packageAt, publicPackages } from './workspace.ts';
