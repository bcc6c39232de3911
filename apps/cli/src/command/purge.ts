import { type CommandContext, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { shortDuration } from '../load/progress.ts';

/** What no purge can remove. LevelDB writes a new manifest only when it is opened, and carries the bounds of its last compactions over. */
const remains = [
  "erased keys, without their values, may remain in LevelDB's file MANIFEST until the next start, and up to six on each store after it",
  'archives and backups are unchanged',
];

/** `purge`: removes what is past its lifetime from the files of all replicas, and tells up to which time. */
export async function purge(context: CommandContext): Promise<number> {
  const { interrupt: signal, options, terminal } = context;
  const onRewriting = (): void => terminal.writeError('old versions are collected; rewriting the files\n');
  const { beforeMs, isHeldBack, lifetimeMs, stores, wasClockWrong } = await withConnection(context, (connection) =>
    connection.purge({ signal, onRewriting: options.json ? undefined : onRewriting }),
  );
  const before = new Date(beforeMs).toISOString();
  if (isHeldBack) {
    throw new CommandError(
      `only what was erased before ${before} is purged: a transaction or a snapshot still reads later versions`,
      exitCode.notDone,
      { hint: 'run the command again a minute after that reader has ended' },
    );
  }
  if (wasClockWrong) {
    terminal.writeError(
      "the database's clock has been corrected lately, so the time may be far too early; let the database run for the lifetime of old versions, and purge again\n",
    );
  }
  const lines = [
    `purged ${stores} ${stores === 1 ? 'store' : 'stores'} of what was erased before ${before}`,
    `entries that were erased since then stay for the lifetime of old versions, ${shortDuration(lifetimeMs / 1_000)}`,
    ...remains,
  ];
  const json = JSON.stringify({ before, lifetimeMs, stores, remains });
  await terminal.write(`${options.json ? json : lines.join('\n')}\n`);
  return exitCode.ok;
}
