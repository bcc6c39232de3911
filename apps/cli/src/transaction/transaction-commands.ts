import type { HoldingTransaction } from '@flotilla/transaction';
import { type Command, CommandError, printResult, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { counted, shortDuration } from '../load/progress.ts';
import { TextTable } from '../text-table.ts';

/** A row names so many keys and waiters, each key with at most so many characters. `--json` has more. */
const mostNamed = 4;
const maxKeyLength = 120;

/** `transaction list`. It prints what it has found even if some regions could not be read, and then ends with 69. */
export const transactionList: Command<unknown> = async (context) => {
  const { interrupt: signal, options, terminal } = context;
  const list = await withConnection(context, async (connection) => {
    const lockDiagnostics = await connection.lockDiagnostics();
    const read = () => lockDiagnostics.list({ signal, timeoutMs: options.timeoutMs });
    const first = await read();
    // The regions of a directory that this command has just opened have no leaders yet. The first list has waited for them.
    return options.dataDir?.length && first.isComplete && first.notes.length > 0 ? read() : first;
  });
  const table = new TextTable(terminal, ['id', 'age', 'client', 'holds', 'waiting'], {
    freeText: ['client', 'holds', 'waiting'],
  });
  for (const transaction of list.transactions) {
    const { ageMs, client, id, isAbandoned } = transaction;
    const who = `${client?.text ?? 'not known'}${isAbandoned ? '; silent' : ''}`;
    table.push(id, durationText(ageMs), who, heldText(transaction), waitersText(transaction));
  }
  const none = list.isComplete ? 'no transaction holds a lock or a claim\n' : '';
  await printResult(context, list, table.length === 0 ? none : table.toString());
  if (!options.json) for (const note of list.notes) terminal.writeError(`${note}\n`);
  return list.isComplete ? exitCode.ok : exitCode.unavailable;
};

/** `transaction abort ID`. */
export const transactionAbort: Command<{ readonly id: string }> = async (context, { id }) => {
  const { interrupt: signal, options } = context;
  const { outcome, removedLocks } = await withConnection(context, async (connection) =>
    (await connection.lockDiagnostics()).abort(id, { signal, timeoutMs: options.timeoutMs }),
  );
  if (outcome === 'notFound')
    throw new CommandError(`no transaction ${id} holds a lock or a claim`, exitCode.notFound, {
      hint: 'it may have ended meanwhile; `flotilla transaction list` shows those that hold any',
    });
  if (outcome === 'committed')
    throw new CommandError(
      `transaction ${id} had committed; all its writes stay, and its keys are free`,
      exitCode.notDone,
    );
  const text =
    outcome === 'aborted'
      ? `aborted transaction ${id}, and removed ${counted(removedLocks, 'lock')}`
      : `ended the claim of transaction ${id}; the transaction fails unless it commits before its program hears of that`;
  return printResult(context, { id, outcome, removedLocks }, `${text}\n`);
};

function heldText({ claimCount, collections, keys, lockCount }: HoldingTransaction): string {
  const counts = [lockCount > 0 && counted(lockCount, 'lock'), claimCount > 0 && counted(claimCount, 'claim')];
  const texts = [
    ...new Set(keys.map(({ text }) => (text.length > maxKeyLength ? `${text.slice(0, maxKeyLength)}…` : text))),
  ];
  const hasMore = texts.length > mostNamed;
  const outside = keys.some(({ collection }) => collection === null) ? ' and outside collections' : '';
  const place = hasMore && collections.length > 0 ? ` in ${collections.join(', ')}${outside}` : '';
  return `${counts.filter(Boolean).join(' and ')}${place}: ${texts.slice(0, mostNamed).join(', ')}${hasMore ? ', …' : ''}`;
}

/** Each client once, with its longest wait. */
function waitersText({ waiters }: HoldingTransaction): string {
  const texts = new Map<string, string>();
  for (const { client, idleMs, waitedMs } of waiters) {
    const until = idleMs < 1_000 ? '' : ` until ${durationText(idleMs)} ago`;
    if (!texts.has(client.text)) texts.set(client.text, `${client.text} for ${durationText(waitedMs)}${until}`);
  }
  const more = texts.size > mostNamed ? [`and ${texts.size - mostNamed} more`] : [];
  return [...[...texts.values()].slice(0, mostNamed), ...more].join('; ');
}

function durationText(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : shortDuration(ms / 1_000);
}
