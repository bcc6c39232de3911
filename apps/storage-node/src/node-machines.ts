import { pathToFileURL } from 'node:url';
import { type AnyMachineDefinition, checkDefinitions } from '@flotilla/coordination/program-machine';
import { StorageNodeConfigError } from './config.ts';

/**
 * The machines that a node runs: those that its program gives, and those of the module that its configuration names.
 *
 * @throws {StorageNodeConfigError} for a module that cannot be loaded, or has no array of definitions.
 */
export async function machinesOfNode(
  file: string | undefined,
  given: readonly AnyMachineDefinition[] = [],
): Promise<readonly AnyMachineDefinition[]> {
  checkDefinitions(given);
  if (file === undefined) return given;
  try {
    const loaded: { readonly default?: unknown } = await import(pathToFileURL(file).href);
    checkDefinitions(loaded.default, 'its default export');
    const all = [...given, ...loaded.default];
    checkDefinitions(all);
    return all;
  } catch (error) {
    const reason = `${file} cannot be used: ${Error.isError(error) ? error.message : String(error)}`;
    throw new StorageNodeConfigError([{ option: 'machines', reason }]);
  }
}
