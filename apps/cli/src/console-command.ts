import { once } from 'node:events';
import { createRequire } from 'node:module';
import { hasCode, keepProcessAlive } from '@flotilla/runtime';
import { type Command, CommandError, printResult } from './command-context.ts';
import { exitCode } from './exit-code.ts';
import { openDirectory } from './open-directory.ts';

/** Arguments of `console`. */
export interface ConsoleArguments {
  readonly port?: number | undefined;
  readonly readOnly?: boolean | undefined;
  readonly insecure?: boolean | undefined;
}

/** `console --data-dir DIR`: serves the console and the metrics of a directory until Ctrl-C. */
export const serveConsole: Command<ConsoleArguments> = async (context, { insecure, port = 0, readOnly = false }) => {
  const { interrupt, options, runtime } = context;
  // The pages and their HTTP server are those of a node, and stay outside the command's bundle.
  const load = createRequire(import.meta.url);
  const { openSharedDirectory, startConsole }: typeof import('./directory-console.ts') = load('./directory-console.js');
  const directory = await openDirectory(context, openSharedDirectory);
  const keepAlive = keepProcessAlive(runtime.timers);
  try {
    const serving = startConsole(directory, { insecure, port, isEditable: !readOnly, timeoutMs: options.timeoutMs });
    await using served = await serving.catch(explainListening);
    await printResult(context, { url: served.url }, `${served.url}\n`);
    if (!interrupt.aborted) await once(interrupt, 'abort');
    return exitCode.ok;
  } finally {
    keepAlive.cancel();
    await directory.close();
  }
};

function explainListening(cause: unknown): never {
  if (!Error.isError(cause) || !hasCode(cause, 'addressInUse', 'permissionDenied')) throw cause;
  const code = hasCode(cause, 'addressInUse') ? exitCode.portInUse : exitCode.notPermitted;
  throw new CommandError(cause.message, code, { cause, hint: 'without --port, a free port is taken' });
}
