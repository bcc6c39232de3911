import type { KeyAccess } from '../cluster-connection.ts';
import type { KindOptions } from '../collection/entry-options.ts';
import { refuseWithoutCollection } from '../collection/entry-texts.ts';
import { fittedRecords } from '../collection/fitted-records.ts';
import { checkGuessedTypes } from '../collection/stored-types.ts';
import { recordOfLine } from '../collection/typed-entry.ts';
import type { Command, CommandContext } from '../command-context.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { classifyPutFailure, describeFailure } from '../failure.ts';
import { readCheckpoint } from '../load/checkpoint.ts';
import { CheckpointWriter } from '../load/checkpoint-writer.ts';
import { deleteKeysBehind, newKeyPrefix, refuseSecondCopies, withGeneratedKeys } from '../load/generated-keys.ts';
import { type InputReading, inputReading, type ReadingOptions } from '../load/input-reading.ts';
import { type InputRecord, linesText } from '../load/input-record.ts';
import { type LoadEnd, Loader } from '../load/loader.ts';
import { PrefixFingerprint } from '../load/prefix-fingerprint.ts';
import { counted, grouped, shortDuration } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';
import { defaultPutBatcherConfig, PutBatcher } from '../load/put-batcher.ts';
import { malformed } from '../load/record-line.ts';
import { defaultRecordWriterConfig, RecordWriter } from '../load/record-writer.ts';
import { findResumePoint, freshStart } from '../load/resume-point.ts';
import type { TextInput } from '../load/text-input.ts';
import { type TextArguments, withText } from '../load/with-text.ts';
import { type EncodingOptions, encodingOf } from '../text-argument.ts';
import { withKeysToWrite } from '../with-keys.ts';

/** Arguments of `load`. */
export interface LoadArguments extends EncodingOptions, KindOptions, TextArguments, Omit<ReadingOptions, 'encoding'> {
  /** Begins at the first line even if an earlier load of the file can be resumed. */
  readonly restart?: boolean | undefined;
  /** Records written at once. */
  readonly concurrency: number;
}

const checkpointPeriodMs = 1_000;
const maxLinesAhead = 65_536;
const maxBytesUnderWay = 64 * 1024 * 1024;

/**
 * `load FILE`: writes the records of a file or of standard input. Run again after a Ctrl-C, a crash or a bad line, it goes
 * on behind the last line up to which everything is acknowledged.
 */
export const load: Command<LoadArguments> = (context, args) =>
  withText(context, args, async (text) => {
    const note = (line: string): void => context.terminal.writeError(`${line}\n`);
    refuseWithoutCollection(args, ['keys', 'values']);
    const options = { ...args, encoding: encodingOf(args), typedRecord: recordOfLine };
    const reading = await inputReading(text, options, note, context.interrupt);
    return withKeysToWrite(context, args, (keys) => run(context, keys, text, reading, args));
  });

async function run(
  context: CommandContext,
  keys: KeyAccess,
  input: TextInput,
  { source, decided, guessedTypes }: InputReading,
  args: LoadArguments,
): Promise<ExitCode> {
  const { terminal, runtime, interrupt } = context;
  let display: ProgressDisplay | undefined;
  const note = (text: string): void => (display === undefined ? terminal.writeError(`${text}\n`) : display.note(text));
  if (guessedTypes !== undefined && args.force !== true) await checkGuessedTypes(keys, guessedTypes, interrupt);
  const fingerprint = input.isResumable ? new PrefixFingerprint(input) : undefined;
  const target = { clusterId: keys.clusterId, collection: args.in, reading: readingOf(args, decided) };
  const earlier = fingerprint === undefined || args.restart === true ? undefined : await readCheckpoint(input.name);
  const resumed = earlier && fingerprint && (await findResumePoint(input, earlier, target, fingerprint, note));
  const start = resumed ?? freshStart;
  let keyPrefix: string | undefined;
  if (args.generateKeys === true) {
    const stopped = earlier?.keyPrefix;
    if (stopped !== undefined && resumed === undefined) await refuseSecondCopies(keys, stopped, interrupt);
    if (stopped !== undefined && resumed !== undefined) await deleteKeysBehind(keys, stopped, start.offset, interrupt);
    keyPrefix = (resumed && stopped) ?? newKeyPrefix(runtime);
  }
  const checkpointWriter =
    fingerprint &&
    new CheckpointWriter(input.name, { ...target, keyPrefix }, fingerprint, (error) =>
      note(`this load cannot be resumed if it stops: ${describeFailure(error).message}`),
    );
  // After a crash, nothing else would tell which keys are this load's.
  if (keyPrefix !== undefined) await checkpointWriter?.keepFirst(start);
  const batcher = new PutBatcher((pairs) => keys.putMany(pairs), runtime.timers, defaultPutBatcherConfig);
  const writer = new RecordWriter({
    put: (key, value, expiresAt) => batcher.put(key, value, expiresAt),
    classify: classifyPutFailure,
    clock: runtime.clock,
    timers: runtime.timers,
    config: defaultRecordWriterConfig,
    interrupt,
  });
  const read = source(start, keys.limits);
  const records = keyPrefix === undefined ? read : withGeneratedKeys(read, keyPrefix);
  let expired = 0;
  const loader = new Loader({
    records: (args.in === undefined ? rawRecords(records) : fittedRecords(context, args, keys, records))[
      Symbol.asyncIterator
    ](),
    start,
    write: (key, value, expiresAt) => {
      if (expiresAt !== undefined && expiresAt.getTime() <= runtime.clock.wallMs()) expired += 1;
      return writer.write(key, value, expiresAt);
    },
    concurrency: args.concurrency,
    maxBytesUnderWay,
    maxLinesAhead,
    skipBad: args.skipBad === true,
    onSkipped: (lines, reason) => note(`${linesText(lines)} skipped: ${reason}`),
    interrupt,
  });
  display = new ProgressDisplay(context, () => ({
    records: loader.records,
    skipped: loader.skipped,
    waiting: writer.waiting,
    bytes: loader.prefix.offset,
    totalBytes: input.totalBytes,
  }));
  const checkpoints = runtime.timers.every(checkpointPeriodMs, () => checkpointWriter?.keep(loader.prefix));
  const beganMs = runtime.clock.monotonicMs();
  let end: LoadEnd;
  try {
    end = await loader.run();
  } finally {
    checkpoints.cancel();
    display[Symbol.dispose]();
  }
  if (loader.repeatedKeys.notice !== undefined) note(loader.repeatedKeys.notice);
  if (expired > 0) note(`${counted(expired, 'record')} had expired already, so nothing is found under those keys`);
  if (end.type === 'complete') await checkpointWriter?.remove();
  else await checkpointWriter?.keepLast(loader.prefix);
  return report(context, end, {
    input,
    loader,
    recordsBefore: start.records,
    seconds: (runtime.clock.monotonicMs() - beganMs) / 1_000,
    isResumable: checkpointWriter?.works === true,
    keyPrefix,
  });
}

/** A raw key would outlast the expiry of its record. */
async function* rawRecords(records: AsyncIterable<InputRecord>): AsyncGenerator<InputRecord> {
  for await (const record of records) {
    const expires = record.content.type === 'record' && record.content.expiresAt !== undefined;
    yield expires ? { ...record, content: malformed('raw keys cannot expire; --in names a collection') } : record;
  }
}

function readingOf(args: LoadArguments, decided: string | undefined): string {
  const { backslashes, charset, format, header, jsonValues, key, keys, quotes, separator, value, values } = args;
  const valued = Object.entries({
    format,
    key,
    value,
    separator,
    quotes,
    backslashes,
    charset,
    keys,
    values,
    null: args.null,
  });
  const encoding = encodingOf(args);
  const options = [
    ...valued.flatMap(([name, given]) => (given === undefined ? [] : [`--${name} ${JSON.stringify(given)}`])),
    ...(header === undefined ? [] : [header ? '--header' : '--no-header']),
    ...(args.generateKeys === true ? ['--generate-keys'] : []),
    ...(jsonValues === true ? ['--json-values'] : []),
    ...(encoding === 'utf8' ? [] : [`--${encoding}`]),
    ...(decided === undefined ? [] : [decided]),
  ];
  return options.length === 0 ? 'the default options' : options.join(' ');
}

async function report(
  { terminal, options }: CommandContext,
  end: LoadEnd,
  load: {
    readonly input: TextInput;
    readonly loader: Loader;
    readonly recordsBefore: number;
    readonly seconds: number;
    readonly isResumable: boolean;
    readonly keyPrefix: string | undefined;
  },
): Promise<ExitCode> {
  const { loader, input } = load;
  const { line } = loader.prefix;
  const written = loader.records - load.recordsBefore;
  const code = exitCodeOf(end);
  if (options.json) {
    const reason = end.type === 'malformed' ? { badLine: end.lines.first, reason: end.reason } : {};
    const counts = {
      records: written,
      earlierRecords: load.recordsBefore,
      skipped: loader.skipped,
      lines: line,
      seconds: load.seconds,
    };
    await terminal.write(`${JSON.stringify({ end: end.type, ...counts, ...reason })}\n`);
  }
  const copies =
    load.keyPrefix === undefined ? '' : `, so remove its records first with delete --prefix ${load.keyPrefix}`;
  const again = load.isResumable
    ? 'run the same command again to go on from there'
    : `it starts over when run again${copies}`;
  const beyond = loader.records - loader.prefix.records;
  const later = `${grouped(beyond)} later ${beyond === 1 ? 'record' : 'records'}`;
  const also = beyond === 0 ? '' : `, and ${later} too`;
  const none =
    beyond === 0 ? 'nothing was loaded' : `the first line is not loaded, but ${later} ${beyond === 1 ? 'is' : 'are'}`;
  const upTo = line === 0 ? none : `everything up to line ${grouped(line)} is loaded${also}; ${again}`;
  const say = (text: string): void => terminal.writeError(`${text}\n`);
  if (end.type === 'complete') {
    const skipped = loader.skipped === 0 ? '' : `, ${counted(loader.skipped, 'line')} skipped`;
    const before = load.recordsBefore === 0 ? '' : `, ${grouped(loader.records)} in all runs`;
    const rate = load.seconds > 0 ? ` (${grouped(Math.round(written / load.seconds))}/s)` : '';
    const done = terminal.style('error', 'green', 'loaded');
    if (!options.json)
      say(`${done} ${grouped(written)} records in ${shortDuration(load.seconds)}${rate}${before}${skipped}`);
  } else if (end.type === 'interrupted') {
    say(`stopped: ${upTo}`);
  } else if (end.type === 'malformed') {
    say(`${terminal.style('error', 'red', 'error:')} ${input.name}, ${linesText(end.lines)}: ${end.reason}`);
    const mend = line > 0 && load.isResumable ? ' once the line is mended' : '; mend the line';
    say(`${upTo}${mend}${end.isFatal ? '' : ', or use --skip-bad to go on past such lines'}`);
  } else {
    const { message } = describeFailure(end.cause);
    say(`${terminal.style('error', 'red', 'error:')} ${input.name}, ${linesText(end.lines)}: gave up: ${message}`);
    say(upTo);
  }
  return code;
}

function exitCodeOf(end: LoadEnd): ExitCode {
  if (end.type === 'complete') return exitCode.ok;
  if (end.type === 'interrupted') return exitCode.interrupted;
  if (end.type === 'malformed') return exitCode.badData;
  return classifyPutFailure(end.cause).type === 'denied' ? exitCode.notPermitted : exitCode.unavailable;
}
