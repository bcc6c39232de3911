import type { Logger } from '@flotilla/runtime';

/**
 * The signals that end a process at once, and that a handler can hear. Not among them are those of a fault in the process itself, and SIGABRT,
 * which thus still ends a process whose thread spins.
 */
const endingSignals = ['SIGQUIT', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGPWR', 'SIGIO'] as const;

/** Logs the ends of this process that come without a shutdown, and leaves them as they are. `isExpected` tells whether an exit has its line already. */
export function tellOfSuddenEnds(
  output: { readonly logger: Logger; settle(): Promise<void> },
  isExpected: () => boolean,
): void {
  const { logger } = output;
  process.once('exit', (code) => {
    if (!isExpected()) logger.fatal('the process exits without a shutdown', { exitCode: code });
  });
  // Windows has none of these signals, and the first process of a container is not ended by them.
  if (process.platform === 'win32' || process.pid === 1) return;
  for (const signal of endingSignals) {
    // Only Linux ends a process by these two.
    if (process.platform !== 'linux' && (signal === 'SIGPWR' || signal === 'SIGIO')) continue;
    const onSignal = async (): Promise<void> => {
      // Another listener, such as that of --heapsnapshot-signal, has given the signal a meaning.
      if (process.listenerCount(signal) > 1) return;
      process.removeListener(signal, onSignal);
      logger.fatal('a signal ends the process at once, without a shutdown', { signal });
      await output.settle();
      process.kill(process.pid, signal);
    };
    process.addListener(signal, onSignal);
  }
}
