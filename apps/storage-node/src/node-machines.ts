import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { type AnyMachineDefinition, checkDefinitions } from '@flotilla/coordination/program-machine';
import { StorageNodeConfigError } from './config.ts';

/**
 * The machines that a node runs: those that its program gives, and those of the module that its configuration names.
 *
 * @throws {StorageNodeConfigError} for a module that cannot be loaded, or has no array of definitions.
 */
export function machinesOfNode(
  file: string | undefined,
  given: readonly AnyMachineDefinition[] = [],
): readonly AnyMachineDefinition[] {
  checkDefinitions(given);
  if (file === undefined) return given;
  try {
    // The package's bundles are CommonJS, in which an `import()` becomes a `require` that takes no URL.
    const path = resolve(file);
    const loaded: { readonly default?: unknown } = createRequire(path)(path);
    checkDefinitions(loaded.default, 'its default export');
    const all = [...given, ...loaded.default];
    checkDefinitions(all);
    return all;
  } catch (error) {
    const reason = `${file} cannot be used: ${Error.isError(error) ? error.message : String(error)}`;
    throw new StorageNodeConfigError([{ option: 'machines', reason }]);
  }
}
