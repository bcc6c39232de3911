// The class `Database` belongs to the package `flotilla`, which is made of this program among others. So the shell loads it at run time.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { OpenedDirectory, openSharedDirectory } from '@flotilla/embedded/shared';
import { hasCode, type Runtime } from '@flotilla/runtime';
import { type CommandContext, noSchedulerError } from '../command-context.ts';
import { openDirectory } from '../open-directory.ts';

/** The names that a prompt has. */
export interface ShellScope {
  readonly db: { close(): Promise<void> };
}

/** The exports of `packages/flotilla/src/shell-scope.ts`. */
interface ScopeModule {
  readonly openSharedDirectory: typeof openSharedDirectory;
  scopeOfDirectory(directory: OpenedDirectory, timeoutMs: number): ShellScope;
  scopeOfCluster(
    endpoints: readonly string[],
    runtime: Runtime,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<ShellScope>;
}

const fileName = 'shell-scope.js';

/** Opens the directory of `--data-dir` as other commands do, or else connects to the cluster. The caller closes `db`. */
export async function openScope(context: CommandContext): Promise<ShellScope> {
  const { interrupt, options } = context;
  const library = loadLibrary();
  if (options.dataDir !== undefined) {
    return library.scopeOfDirectory(await openDirectory(context, library.openSharedDirectory), options.timeoutMs);
  }
  return library
    .scopeOfCluster(options.scheduler.split(','), await context.secured(), options.timeoutMs, interrupt)
    .catch((cause: unknown) => {
      throw hasCode(cause, 'unavailable') ? noSchedulerError(options, cause) : cause;
    });
}

/** In the package the file lies beside the command's bundle. A checkout's command takes it from the built package. */
function loadLibrary(): ScopeModule {
  const load = createRequire(import.meta.url);
  const beside = join(dirname(fileURLToPath(import.meta.url)), fileName);
  return load(
    existsSync(beside) ? beside : join(dirname(load.resolve('flotilla/package.json')), 'dist/ctl/dist', fileName),
  );
}
