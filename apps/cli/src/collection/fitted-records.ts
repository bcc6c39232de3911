import { hasCode, isBuiltInError } from '@flotilla/runtime';
import { contentOfText, encodeStructured } from '@flotilla/transaction';
import type { KeyAccess } from '../cluster-connection.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import { hasExtendedJson, withoutExtendedJson } from '../load/extended-json.ts';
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
        const json = content.isExtendedJson === true ? Buffer.from(content.value).toString() : '';
        if (hasExtendedJson(json)) {
          const kind = await texts.documentKind();
          content = { ...content, value: contentOfText(withoutExtendedJson(json, kind), kind) };
        } else if (content.hasManyDigits === true && (await texts.documentKind()) === 'structured') {
          content = { ...content, value: withBigints(content.value) };
        }
        if (content.isForeign === true) await texts.refusePlainText(content.value);
        content = withinLimits({ ...content, ...(await texts.record(content)) }, keys.limits);
      }
    } catch (error) {
      if (!(error instanceof CommandError || isBuiltInError(error, 'RangeError') || hasCode(error, 'invalidArgument')))
        throw error;
      content = malformed((error as Error).message);
    }
    yield { ...record, content };
  }
}

/** A program would read an integer of JSON beyond 2^53 rounded, so a document that has one becomes a structured value. */
function withBigints(json: Uint8Array): Uint8Array {
  let hasBigint = false;
  const revive = (_name: string, value: unknown, context?: { source?: string }): unknown => {
    const digits = context?.source ?? '';
    if (Number.isSafeInteger(value) || !/^-?\d+$/.test(digits)) return value;
    hasBigint = true;
    return BigInt(digits);
  };
  const document: unknown = JSON.parse(Buffer.from(json).toString(), revive);
  return hasBigint ? encodeStructured(document) : json;
}
