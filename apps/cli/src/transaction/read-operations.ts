import { utf8TextOf } from '@flotilla/runtime';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { TextInput } from '../load/text-input.ts';
import type { TextEncoding } from '../text-encoding.ts';
import { parseOperation, type TransactionOperation } from './operation-line.ts';

/** The input limit, since all operations are held in memory. */
const maxInputBytes = 128 * 1024 * 1024;

const notUtf8 = {
  type: 'malformed',
  reason: 'not valid UTF-8 (--charset names another encoding; --hex and --base64 write any bytes)',
} as const;

/**
 * Reads the whole input before it judges a line: in a terminal, the rest of pasted lines would go to the shell.
 *
 * @throws {CommandError} that names the first line that is no operation.
 */
export async function readOperations(input: TextInput, encoding: TextEncoding): Promise<TransactionOperation[]> {
  // Latin-1 keeps every byte, so that each line is decoded by itself.
  const lines = (await readAll(input)).toString('latin1').split(/\r\n?|\n/);
  return lines.flatMap((line, index) => {
    const text = utf8TextOf(Buffer.from(line, 'latin1'));
    const parsed = text === undefined ? notUtf8 : parseOperation(text, encoding);
    if (parsed.type === 'malformed') {
      throw new CommandError(`line ${index + 1}: ${parsed.reason}; nothing was changed`, exitCode.badData);
    }
    return parsed.type === 'operation' ? [parsed.operation] : [];
  });
}

async function readAll(input: TextInput): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of input.read(0)) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > maxInputBytes) {
      const text = `${input.name} has more than ${maxInputBytes} bytes; divide it into several transactions`;
      throw new CommandError(text, exitCode.badData);
    }
  }
  return Buffer.concat(chunks);
}
