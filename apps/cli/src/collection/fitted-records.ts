import { hasCode } from '@flotilla/runtime';
import type { KeyAccess } from '../cluster-connection.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import type { InputRecord } from '../load/input-record.ts';
import { malformed, withinLimits } from '../load/record-line.ts';
import { CollectionTexts } from './collection-texts.ts';
import type { TextOptions } from './entry-meaning.ts';

/** The records as a collection stores them. One that its programs could not read is a malformed line. */
export async function* fittedRecords(
  context: CommandContext,
  args: TextOptions,
  keys: KeyAccess,
  records: AsyncIterable<InputRecord>,
): AsyncGenerator<InputRecord> {
  // The kinds are read for the first record, so before anything is written.
  const texts = new CollectionTexts(context, args, keys);
  for await (const record of records) {
    let { content } = record;
    try {
      if (content.type === 'record') {
        if (content.isForeign === true) await texts.refusePlainText(content.value);
        content = withinLimits({ ...content, ...(await texts.record(content)) }, keys.limits);
      }
    } catch (error) {
      if (!(error instanceof CommandError || hasCode(error, 'invalidArgument'))) throw error;
      content = malformed((error as Error).message);
    }
    yield { ...record, content };
  }
}
