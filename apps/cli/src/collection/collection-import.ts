import type { Pair } from '@flotilla/client';
import { prefixEnd } from '@flotilla/region';
import type { DataAccess } from '../cluster-connection.ts';
import { type Command, CommandError, printResult } from '../command-context.ts';
import { describeFailure } from '../failure.ts';
import { counted } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';
import { bytesFromArgument, type EncodingOptions, encodingOf } from '../text-argument.ts';
import { withKeysToWrite } from '../with-keys.ts';
import { CollectionTexts } from './collection-texts.ts';
import { pairPages } from './pair-pages.ts';

/** Arguments of `collection import`. */
export interface ImportArguments extends EncodingOptions {
  readonly name: string;
  readonly from: 'raw' | 'transactions';
  readonly prefix?: string | undefined;
  readonly force?: boolean | undefined;
}

/** `collection import NAME --from KEYS`: copies keys into a collection, page after page. It can be repeated after a stop. */
export const importKeys: Command<ImportArguments> = async (context, args) => {
  const { interrupt } = context;
  const prefix = bytesFromArgument('--prefix', args.prefix ?? '', encodingOf(args));
  let copied = 0;
  await withKeysToWrite(context, { in: args.name }, async (collection, connection) => {
    // The pairs are stored bytes, as with --hex.
    const texts = new CollectionTexts(context, { hex: true, force: args.force }, collection);
    using display = new ProgressDisplay(context, () => ({ records: copied }));
    try {
      for await (const page of pairPages(pairsOf(connection, args.from, prefix, interrupt))) {
        for (const { key, value } of page) await texts.value(key, value);
        await collection.putMany(page, interrupt);
        copied += page.length;
      }
    } catch (cause) {
      const hint = 'the same command copies all keys again';
      if (interrupt.aborted) display.note(`interrupted after copying ${counted(copied, 'key')}; ${hint}`);
      if (copied === 0) throw cause;
      const { exitCode: code, message } = describeFailure(cause);
      throw new CommandError(`stopped after copying ${counted(copied, 'key')}: ${message}`, code, { cause, hint });
    }
  });
  return printResult(context, { ok: true, copied }, `copied ${counted(copied, 'key')} into ${args.name}\n`);
};

async function* pairsOf(
  connection: DataAccess,
  from: ImportArguments['from'],
  prefix: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<Pair> {
  if (from === 'raw') {
    for await (const page of connection.scanPages({ start: prefix, end: prefixEnd(prefix) }, undefined, signal)) {
      yield* page;
    }
    return;
  }
  const snapshot = await (await connection.transactions()).snapshot({ signal });
  yield* snapshot.scan(prefix.length === 0 ? {} : { prefix });
}
