import { createRequire } from 'node:module';
import { join } from 'node:path';
import { mergeConfig, type Plugin } from 'vitest/config';
import shared from '../../vitest.config.ts';
import { installedName } from './src/installed-name.ts';

/**
 * Resolves the tests' imports of the product in the installed project, through the `exports` of the packed manifest: `@flotilla/client`
 * is the installed `flotilla/client`. grpc-js comes from there too, because it accepts only credentials that the same copy has made.
 * What the package does not export comes through `src/from-checkout.ts`.
 */
const installedImports: Plugin = {
  name: 'installed-imports',
  enforce: 'pre',
  resolveId(specifier, importer) {
    const project = process.env['FLOTILLA_INSTALLED_PROJECT'];
    const isOfTest = /\/test\/e2e\/(?!src\/from-checkout)/.test(importer ?? '');
    const name = isOfTest ? installedName(specifier) : specifier;
    if (project === undefined || !/^(flotilla($|\/)|@grpc\/grpc-js$)/.test(name)) return undefined;
    return createRequire(join(project, 'package.json')).resolve(name);
  },
};

export default mergeConfig(shared, {
  plugins: [installedImports],
  test: { globalSetup: ['test/install-package.ts'] },
});
