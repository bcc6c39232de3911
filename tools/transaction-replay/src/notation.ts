import { maxTimestamp, timestampOf } from '@flotilla/transaction';

/** A case whose notation is invalid. */
export class NotationError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'NotationError';
  }
}

const textToken = /^[A-Za-z0-9_./-]*$/;

/** The bytes of a token: text stands for itself, `0x` and pairs of digits for those bytes. */
export function parseBytes(token: string): Uint8Array {
  if (/^0x([0-9a-f]{2})*$/i.test(token)) return Buffer.from(token.slice(2), 'hex');
  if (!textToken.test(token)) throw new NotationError(`not a token of bytes: ${JSON.stringify(token)}`);
  return Buffer.from(token, 'ascii');
}

/** The token of bytes. */
export function formatBytes(bytes: Uint8Array): string {
  const text = Buffer.from(bytes).toString('latin1');
  const isText = text.length > 0 && textToken.test(text) && !text.startsWith('0x');
  return isText ? text : `0x${Buffer.from(bytes).toString('hex')}`;
}

/** A timestamp as a whole number, as `physical:logical`, or `max`. */
export function parseTimestamp(text: string | number): bigint {
  if (text === 'max') return maxTimestamp;
  const parts = /^(\d+)(?::(\d+))?$/.exec(String(text));
  if (parts === null) throw new NotationError(`not a timestamp: ${JSON.stringify(text)}`);
  return parts[2] === undefined ? BigInt(parts[1] as string) : timestampOf(Number(parts[1]), Number(parts[2]));
}

/** The shorter of a timestamp's forms. */
export function formatTimestamp(timestamp: bigint): string {
  if (timestamp === maxTimestamp) return 'max';
  const physical = timestamp >> 18n;
  return physical === 0n ? String(timestamp) : `${physical}:${timestamp & 0x3ffffn}`;
}
