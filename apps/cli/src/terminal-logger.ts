import type { LogFields, Logger, LogLevel } from '@flotilla/runtime';
import type { Terminal } from './terminal.ts';

const levels: readonly LogLevel[] = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'];

/**
 * Prints the warnings of the libraries that a command uses, one line each. The loggers of servers take longer to load than most
 * commands to run.
 */
export function createTerminalLogger(terminal: Terminal, fields: LogFields = {}): Logger {
  const isEnabled = (level: LogLevel): boolean => levels.indexOf(level) >= levels.indexOf('warn');
  const at =
    (level: LogLevel) =>
    (message: string, own?: LogFields): void => {
      if (!isEnabled(level)) return;
      const told = Object.entries({ ...fields, ...own }).map(([name, value]) => ` ${name}=${fieldText(value)}`);
      terminal.writeError(`${terminal.style('error', 'yellow', `${level}:`)} ${message}${told.join('')}\n`);
    };
  return {
    trace: at('trace'),
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    fatal: at('fatal'),
    child: (more) => createTerminalLogger(terminal, { ...fields, ...more }),
    isEnabled,
  };
}

function fieldText(value: unknown): string {
  if (Error.isError(value)) return JSON.stringify(value.message);
  return (
    JSON.stringify(value, (_name, part: unknown) => (typeof part === 'bigint' ? String(part) : part)) ?? 'undefined'
  );
}
