import type { authpb } from '@flotilla/protocol';
import { prefixEnd } from '@flotilla/region';
import { shownEntryKey } from '@flotilla/transaction';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { bytesFromArgument, type EncodingOptions, encodingOf } from '../text-argument.ts';

/** Which keys a right is for, as the command line says it. */
export interface KeyArguments extends EncodingOptions {
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly all?: boolean | undefined;
}

/** A range as etcd's messages have it: no end for one key, a zero byte for the last of all. */
export type GrantedKeys = Pick<authpb.Permission, 'key' | 'rangeEnd'>;

const noKey = new Uint8Array(0);
const endOfKeys = Uint8Array.of(0);

/** The keys that the options name, in exactly one way. @throws {CommandError} */
export function grantedKeysOf(options: KeyArguments): GrantedKeys {
  const { all, from, key, prefix, to } = options;
  const encoding = encodingOf(options);
  const bytes = (name: string, text: string): Uint8Array => {
    const read = bytesFromArgument(name, text, encoding);
    if (read.length > 0) return read;
    throw new CommandError(`${name} is empty; --all means every key`, exitCode.usage);
  };
  const ways = [all, key, prefix, from ?? to].filter((way) => way !== undefined);
  if (ways.length !== 1) {
    throw new CommandError('say which keys are meant, in one way', exitCode.usage, {
      hint: '--prefix TEXT, --key KEY, --from KEY --to KEY, or --all',
    });
  }
  if (key !== undefined) return { key: bytes('--key', key), rangeEnd: noKey };
  if (prefix !== undefined) {
    const start = bytes('--prefix', prefix);
    return { key: start, rangeEnd: behindPrefix(start) };
  }
  return {
    key: from === undefined ? endOfKeys : bytes('--from', from),
    rangeEnd: to === undefined ? endOfKeys : bytes('--to', to),
  };
}

/** Where the keys end that begin with a prefix. */
function behindPrefix(prefix: Uint8Array): Uint8Array {
  const end = prefixEnd(prefix);
  return end.length === 0 ? endOfKeys : end;
}

/** Formats a granted key range for display. */
export function keysText({ key, rangeEnd }: GrantedKeys): string {
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const isFirst = key.length === 0 || (key.length === 1 && key[0] === 0);
  if (rangeEnd.length === 0) return shownEntryKey(key);
  if (isOpen && isFirst) return 'all keys';
  if (Buffer.compare(behindPrefix(key), rangeEnd) === 0) return `${shownEntryKey(key)}…`;
  return `${isFirst ? '' : shownEntryKey(key)} – ${isOpen ? '' : shownEntryKey(rangeEnd)}`.trim();
}
