import type { InCollection } from '../collection/collection-option.ts';
import type { TypedOption } from '../collection/entry-options.ts';
import { refuseWithoutCollection } from '../collection/entry-texts.ts';
import { type EncodingOptions, encodingOf } from '../text-argument.ts';
import { jsonPair } from './json-pair.ts';

/** An entry as one line of JSON that `load` reads back. Without a value, only the key is written. */
export type JsonLine = (key: Uint8Array, value: Uint8Array | undefined) => string;

/** The lines that a command's options ask for. Only collections need the formats of tuples and structured values. */
export async function jsonLines(args: InCollection & EncodingOptions & TypedOption): Promise<JsonLine> {
  refuseWithoutCollection(args, ['typed']);
  const encoding = encodingOf(args);
  if (args.in === undefined) return (key, value) => jsonPair(key, value, encoding);
  const { pairLine, typedLine } = await import('../collection/typed-entry.ts');
  return args.typed === true ? typedLine : (key, value) => pairLine(key, value, encoding);
}
