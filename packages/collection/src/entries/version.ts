// A version is the commit timestamp of a write and then its start timestamp, each as 16 hexadecimal digits. Two transactions may be
// committed at the same timestamp, but no two begin at the same.
import { writeTimestamp } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';

/** The two timestamps of a version. */
export interface Timestamps {
  readonly commit: bigint;
  readonly start: bigint;
}

const versionBytes = Buffer.alloc(16);

/** The version of a write. */
export function formatVersion(commit: bigint, start: bigint): string {
  writeTimestamp(versionBytes, 0, commit);
  writeTimestamp(versionBytes, 8, start);
  return versionBytes.toString('hex');
}

/** The version that lies behind all writes up to a commit timestamp, and before all later ones. */
export function versionBehind(commit: bigint): string {
  return formatVersion(commit, 2n ** 64n - 1n);
}

/** @throws {TransactionError} with code `invalidArgument` for what is no version. */
export function parseVersion(field: string, version: unknown): Timestamps {
  if (typeof version !== 'string' || !/^[0-9a-f]{32}$/.test(version)) {
    throw invalid(
      `${field}: expected a version as a collection gives them, 32 hexadecimal digits; got ${shown(version)}`,
    );
  }
  return { commit: BigInt(`0x${version.slice(0, 16)}`), start: BigInt(`0x${version.slice(16)}`) };
}

/** Whether a text is a version, or a watch's cursor, beyond reasonable doubt: the two timestamps of a write lie close together, unlike the halves of a hash. */
export function looksLikeVersion(text: string): boolean {
  return /^(0[0-9a-f]{3})[0-9a-f]{12}(\1[0-9a-f]{12}|f{16})(\.[\w-]*)?$/.test(text);
}
