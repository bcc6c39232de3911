import { createRequire } from 'node:module';
import { type Logger as Pino, pino, stdSerializers } from 'pino';
import { type Clock, systemClock } from './clock.ts';
import type { LogFields, Logger, LogLevel } from './logger.ts';
import { StandardLog } from './standard-log.ts';

/** Where log lines go: anything that takes whole lines, such as a stream. */
export interface LogDestination {
  /** Takes one line with its line end. */
  write(line: string): unknown;
}

/** How a logger over pino writes. */
export interface PinoLoggerOptions {
  /** The least grave level that is written; `silent` writes nothing. */
  readonly level: LogLevel | 'silent';
  /** Lines for people instead of one JSON object a line. */
  readonly pretty: boolean;
  /** Colours in pretty lines; by default not. */
  readonly color?: boolean;
  /** By default the standard output, as a {@link StandardLog}: it never blocks, and writes its last lines when the process ends. */
  readonly destination?: LogDestination;
  /** Fields of every line; by default none. */
  readonly base?: LogFields;
  /** Stamps the lines; by default the clock of this process. */
  readonly clock?: Clock;
}

/**
 * A logger over pino. It writes in the thread that logs, pretty or not, and so works in workers as well.
 *
 * The fields `error` and `cause` are written with type, message, code, stack and causes when they hold an Error.
 */
export function createPinoLogger(options: PinoLoggerOptions): Logger {
  const lines = options.destination ?? StandardLog.of(1);
  const format = options.pretty ? createPrettyFormat(options.color ?? false) : (line: string) => line;
  const logger = createPino(options, (line) => lines.write(format(line)));
  if (!(lines instanceof StandardLog)) return wrap(logger, () => 0);
  let notice = '';
  let notices: Pino | undefined;
  lines.tellDropsBy((count) => {
    // Whatever the level is, the log tells of its own gaps.
    notices ??= createPino({ ...options, level: 'warn' }, (line) => {
      notice = format(line);
    });
    notices.warn({ droppedLines: count }, `${count} log lines were dropped here, because the output did not take them`);
    return notice;
  });
  return wrap(logger, () => lines.droppedLines);
}

function createPino({ base, clock = systemClock, level }: PinoLoggerOptions, write: (line: string) => unknown): Pino {
  return pino(
    {
      level,
      base: { ...base },
      serializers: { error: stdSerializers.err, cause: stdSerializers.err },
      timestamp: () => `,"time":${clock.wallMs()}`,
    },
    { write },
  );
}

/** Loaded when asked for only: each thread would pay 12 ms for it, and most log JSON or nothing. */
function loadPretty(): typeof import('pino-pretty') {
  return createRequire(import.meta.url)('pino-pretty');
}

function createPrettyFormat(color: boolean): (line: string) => string {
  const { prettyFactory } = loadPretty();
  const prettify = prettyFactory({
    colorize: color,
    errorLikeObjectKeys: ['error', 'cause'],
    ignore: 'pid,hostname',
    singleLine: true,
    translateTime: 'SYS:HH:MM:ss.l',
  });
  return (line) => prettify(line) ?? line;
}

function wrap(logger: Pino, droppedLines: () => number): Logger {
  const at = (level: LogLevel) => (message: string, fields?: LogFields) => {
    if (fields === undefined) logger[level](message);
    else logger[level](fields, message);
  };
  return {
    trace: at('trace'),
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    fatal: at('fatal'),
    child: (fields) => wrap(logger.child(fields), droppedLines),
    droppedLines,
    isEnabled: (level) => logger.isLevelEnabled(level),
  };
}
