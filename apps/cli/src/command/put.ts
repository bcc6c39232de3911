import { untilAborted } from '@flotilla/runtime';
import type { TextOptions } from '../collection/entry-meaning.ts';
import { entryTexts } from '../collection/entry-texts.ts';
import { type Command, CommandError, printOk } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { bytesFromArgument, encodingOf, keyFromArgument } from '../text-argument.ts';
import { tooLarge } from '../too-large.ts';
import { withKeysToWrite } from '../with-keys.ts';

interface PutArguments extends TextOptions {
  readonly key: string;
  readonly value: string;
  readonly ttlMs?: number | undefined;
}

/** `put KEY VALUE`: writes one pair; the value `-` is read from standard input. */
export const put: Command<PutArguments> = async (context, args) => {
  const { terminal } = context;
  if (args.ttlMs !== undefined && args.in === undefined) {
    throw new CommandError('--ttl-ms needs --in, because only the keys of collections expire', exitCode.usage);
  }
  const encoding = encodingOf(args);
  const givenKey = keyFromArgument(args.key, args);
  return withKeysToWrite(context, args, async (keys) => {
    const texts = await entryTexts(context, args, keys);
    const key = await texts.key(givenKey, 'write');
    const { maxKeyBytes, maxValueBytes } = keys.limits;
    if (key.length > maxKeyBytes) throw new CommandError(tooLarge('key', key.length, maxKeyBytes), exitCode.badData);
    const decode = (text: string) => bytesFromArgument('VALUE', text, encoding);
    const given =
      args.value === '-'
        ? await untilAborted(readInput(terminal.input, maxValueBytes, decode, encoding !== 'utf8'), context.interrupt)
        : decode(args.value);
    const value = await texts.value(key, given);
    if (value.length > maxValueBytes) {
      throw new CommandError(tooLarge('value', value.length, maxValueBytes), exitCode.badData);
    }
    await keys.put(key, value, context.interrupt, args.ttlMs);
    return printOk(context);
  });
};

async function readInput(
  input: AsyncIterable<Uint8Array>,
  maxValueBytes: number,
  decode: (text: string) => Uint8Array,
  isEncoded: boolean,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  // Twice the limit covers hexadecimal, the longest of the encodings; what is longer is refused without reading it all.
  const most = isEncoded ? maxValueBytes * 2 + 2 : maxValueBytes;
  for await (const chunk of input) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > most)
      throw new CommandError(`value has more than ${maxValueBytes} bytes, the limit`, exitCode.badData);
  }
  const bytes = Buffer.concat(chunks);
  return isEncoded ? decode(bytes.toString('latin1').trim()) : bytes;
}
