import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runCommand } from './command.ts';

/**
 * Compiles `native/NAME.c` into a directory, as a program or as a library to preload, and returns the path of the result.
 *
 * @throws {SystemCommandError} where there is no gcc, or it fails.
 */
export function compileNative(name: string, kind: 'program' | 'library', directory: string): string {
  const source = fileURLToPath(new URL(`../../native/${name}.c`, import.meta.url));
  const result = join(directory, kind === 'library' ? `${name}.so` : name);
  runCommand(
    'gcc',
    '-O2',
    '-Wall',
    '-pthread',
    ...(kind === 'library' ? ['-shared', '-fPIC'] : []),
    '-o',
    result,
    source,
    '-ldl',
  );
  return result;
}
