import { once } from 'node:events';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { type REPLEval, type REPLServer, Recoverable, type ReplOptions, start } from 'node:repl';
import { PassThrough, Writable } from 'node:stream';
import { inspect, types } from 'node:util';
import { keepProcessAlive, untilAborted, utf8TextOf } from '@flotilla/runtime';
import { withTemporalTexts } from '@flotilla/transaction';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { lineEndOf, readLines } from '../load/line-reader.ts';
import { freshStart } from '../load/resume-point.ts';
import type { TextInput } from '../load/text-input.ts';
import { withText } from '../load/with-text.ts';
import { showsColour } from '../terminal.ts';
import { InterruptibleLoops, isAsyncIterable } from './interruptible-loops.ts';
import { openScope, type ShellScope } from './shell-database.ts';

/** Documents are deeper than the two levels that Node shows. */
const shownDepth = 8;
const maxLineBytes = 64 * 1024 * 1024;
/** After the database is closed, the timers and sockets of statements hold the process no longer than this. */
const exitGraceMs = 500;
const iterableHint = '[items that a loop reads, such as: for await (const item of _) console.log(item)]';

/** `shell`: Node's REPL with `db` and the operators. It takes the process's own streams, since the REPL moves the cursor. */
export const shell: Command<object> = async (context) => {
  const scope = await openScope(context);
  const keepAlive = keepProcessAlive(context.runtime.timers);
  try {
    if (context.terminal.isInputTty) return await converse(context, scope);
    return await withText(context, { file: '-' }, (text) =>
      untilAborted(runScript(context, scope, text), context.interrupt),
    );
  } finally {
    keepAlive.cancel();
    await scope.db.close();
    await context.terminal.flush();
    setTimeout(() => process.exit(), exitGraceMs).unref();
  }
};

async function converse({ interrupt, options, terminal }: CommandContext, scope: ShellScope): Promise<number> {
  const place = options.dataDir?.[0] ?? options.scheduler;
  terminal.writeError(`db is the database at ${place}. Try db.collections(); Ctrl-D leaves.\n`);
  const useColors = showsColour(terminal.isOutputTty, process.env);
  const server = startServer(scope, { prompt: 'flotilla> ', useColors, breakEvalOnSigint: true });
  stopLoopsAtInterrupt(server, scope);
  // As for Node's own REPL, an empty variable turns the history off.
  if (server.terminal && process.env['NODE_REPL_HISTORY'] !== '') {
    server.setupHistory(join(homedir(), '.flotilla_history'), () => {});
  }
  interrupt.addEventListener('abort', () => server.close(), { once: true });
  // While the process listens for SIGINT, Ctrl-C in a statement's loop would end the process instead of the statement.
  const listeners = process.listeners('SIGINT');
  process.removeAllListeners('SIGINT');
  await once(server, 'exit');
  for (const listener of listeners) process.on('SIGINT', listener);
  return interrupt.aborted ? exitCode.interrupted : exitCode.ok;
}

function stopLoopsAtInterrupt(server: REPLServer, { db }: ShellScope): void {
  const loops = new InterruptibleLoops();
  loops.follow(db);
  server.on('SIGINT', () => loops.interrupt());
  const evaluate = server.eval;
  const interruptible: REPLEval = (code, context, file, done) =>
    loops.run((end) =>
      evaluate.call(server, code, context, file, (error, result) => {
        end();
        done(error, result);
      }),
    );
  Object.assign(server, { eval: interruptible });
}

/** Node's REPL would begin all lines of a pipe at once, and leave before they are done. So it gets a line whenever it asks for one. */
async function runScript({ terminal }: CommandContext, scope: ShellScope, text: TextInput): Promise<number> {
  let [hasThrown, hasLeft, isWithinStatement] = [false, false, false];
  let onPrompt = (): void => {};
  const output = new Writable({
    write(chunk: Buffer, _encoding, done) {
      const printed = chunk.toString();
      const isError = /^Uncaught\b/m.test(printed) && !/^['"`{[]/.test(printed);
      hasThrown ||= isError;
      if (isError) terminal.writeError(printed);
      // A failure is told when the output is flushed at the end.
      else void terminal.write(printed).catch(() => {});
      done();
    },
  });
  const input = new PassThrough();
  const server = startServer(scope, { prompt: '', input, output, terminal: false, ignoreUndefined: true });
  server.displayPrompt = () => onPrompt();
  server.once('exit', () => {
    hasLeft = true;
    onPrompt();
  });
  const evaluate = server.eval;
  const watched: REPLEval = (code, context, file, done) => {
    isWithinStatement = false;
    evaluate.call(server, code, context, file, (error, result) => {
      isWithinStatement = error instanceof Recoverable;
      done(error, result);
    });
  };
  Object.assign(server, { eval: watched });
  for await (const { bytes, number } of readLines(text.read(0), freshStart, maxLineBytes, lineEndOf(text.sample))) {
    const line = bytes && utf8TextOf(bytes);
    if (line === undefined) throw new CommandError(`line ${number} is not valid UTF-8, or too long`, exitCode.badData);
    await new Promise<void>((resolve) => {
      onPrompt = resolve;
      input.write(`${line}\n`);
    });
    if (hasLeft) break;
  }
  if (isWithinStatement && !hasLeft) throw new CommandError('the input ends within a statement', exitCode.badData);
  return hasThrown ? exitCode.notDone : exitCode.ok;
}

function startServer(scope: ShellScope, options: ReplOptions): REPLServer {
  const writer = (value: unknown): string => {
    // An error's stack is that of the library, which says nothing about the statement.
    if (types.isNativeError(value)) return errorText(value);
    return isAsyncIterable(value)
      ? iterableHint
      : inspect(withTemporalTexts(value, shownDepth + 1), { depth: shownDepth, colors: options.useColors });
  };
  // In a context of its own, a statement's Date and Error would not be those of the library.
  const server = start({ ...options, useGlobal: true, writer });
  Object.assign(server.context, scope);
  const evaluate = server.eval;
  const awaiting: REPLEval = (code, context, file, done) =>
    evaluate.call(server, code, context, file, (error, result: unknown) => {
      if (error || !types.isPromise(result)) return done(error, result);
      result.then(
        (value) => done(null, value),
        (reason: unknown) => done(types.isNativeError(reason) ? reason : new Error(inspect(reason)), undefined),
      );
    });
  return Object.assign(server, { eval: awaiting });
}

function errorText(error: Error & { readonly code?: unknown }): string {
  return `${error.name}${error.code === undefined ? '' : ` [${String(error.code)}]`}: ${error.message}`;
}
