import { type ArchiveListing, listArchive, readCatalog, verifyArchive } from '@flotilla/archive';
import { formatTime } from '@flotilla/runtime';
import { readOptionsOf } from '../backup/open-source.ts';
import { type Command, type CommandContext, printResult } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped, sizeText } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';

/** Arguments of `archive list` and `archive verify`. */
export interface ListingArguments {
  readonly archive: string;
  readonly keyFile?: string | undefined;
}

/** `archive list ARCHIVE`: needs no cluster, and reads only a few files. */
export const list: Command<ListingArguments> = async (context, { archive, keyFile }) => {
  const listing = await listArchive(await readCatalog(archive, readOptionsOf(context, keyFile)));
  return printResult(context, jsonOf(listing), textOf(context, listing));
};

/** `archive verify ARCHIVE`: the same listing, after every file has been read. */
export const verify: Command<ListingArguments> = async (context, { archive, keyFile }) => {
  const verified = await readAll(context, { archive, keyFile });
  const { bytes, files, problems } = verified;
  const isWhole = problems.length === 0;
  const verdict = `${isWhole ? 'the archive is whole' : 'the archive is damaged'}: read ${grouped(files)} files, ${sizeText(bytes)}\n`;
  await printResult(context, { ...jsonOf(verified), isWhole, files, bytes }, textOf(context, verified) + verdict);
  return isWhole ? exitCode.ok : exitCode.badData;
};

async function readAll(context: CommandContext, { archive, keyFile }: ListingArguments) {
  const catalog = await readCatalog(archive, readOptionsOf(context, keyFile));
  let done = { files: 0, bytes: 0 };
  using _display = new ProgressDisplay(context, () => ({ records: done.files, bytes: done.bytes }));
  return await verifyArchive(catalog, (progress) => {
    done = progress;
  });
}

function jsonOf({ fullBackups, pendingMs, problems, spans }: ArchiveListing): object {
  const between = (isStep: boolean) =>
    spans.flatMap(({ follows, fromMs }, at) =>
      at > 0 && (follows === 'clockStep') === isStep
        ? { from: formatTime(spans[at - 1]?.toMs ?? 0), to: formatTime(fromMs) }
        : [],
    );
  const gaps = between(false);
  const end = spans.at(-1)?.toMs;
  return {
    restorable: spans.map(({ fromMs, toMs }) => ({ from: formatTime(fromMs), to: formatTime(toMs) })),
    gaps: pendingMs === undefined || end === undefined ? gaps : [...gaps, { from: formatTime(end), to: null }],
    clockSteps: between(true),
    fullBackups: fullBackups.map(({ timeMs, ...rest }) => ({ takenAt: formatTime(timeMs), ...rest })),
    problems,
  };
}

function textOf({ terminal }: CommandContext, { fullBackups, pendingMs, problems, spans }: ArchiveListing): string {
  const gap = terminal.style('output', 'yellow', 'gap       ');
  const lines: string[] = [];
  for (const [at, { follows, fromMs, toMs }] of spans.entries()) {
    const before = spans[at - 1];
    const label = follows === 'clockStep' ? terminal.style('output', 'yellow', 'clock step') : gap;
    const remark = follows === 'anotherDatabase' ? ', after which another database has the archive' : '';
    if (before !== undefined) lines.push(`${label}  ${formatTime(before.toMs)} to ${formatTime(fromMs)}${remark}`);
    lines.push(`restorable  ${formatTime(fromMs)} to ${formatTime(toMs)}`);
  }
  const end = spans.at(-1)?.toMs;
  if (end === undefined)
    lines.push(`no time can be restored${pendingMs === undefined ? '' : ': the first full backup is not complete'}`);
  else if (pendingMs !== undefined) lines.push(`${gap}  ${formatTime(end)} until the next full backup is complete`);
  const latest = fullBackups.at(-1);
  if (latest !== undefined) {
    const count =
      fullBackups.length === 1 ? '1 full backup, of' : `${grouped(fullBackups.length)} full backups, the latest of`;
    lines.push(`${count} ${formatTime(latest.timeMs)} with ${sizeText(latest.bytes)}`);
  }
  for (const problem of problems) lines.push(`${terminal.style('output', ['red', 'bold'], 'WARNING:')} ${problem}`);
  return lines.map((line) => `${line}\n`).join('');
}
