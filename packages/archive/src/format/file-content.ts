// What the files of an archive hold; README.md of this package describes the format.
import { flotillapb, type raft_serverpb } from '@flotilla/protocol';

/** A moment up to which the archive is complete: everything that the database had committed by then stands before the mark. */
export interface Mark {
  readonly timestamp: bigint;
  /** The Unix time in milliseconds at which `timestamp` was given out, by the writer's clock. Timestamps themselves may run ahead of it. */
  readonly timeMs: number;
  /** Of coordination's keys, and of its accounts. */
  readonly revision: number;
  readonly accountsRevision: number;
  /** Whether the changes of raw keys stand before the mark too. Without that, raw keys are only in full backups, as before release 0.7. */
  readonly coversRawKeys?: boolean | undefined;
}

/** The beginning of a file of changes. It tells the state of the archive at the file's end. */
export interface ChangeFileHeader {
  readonly archiveId: string;
  /** Tells the file from all others, also from one that another writer meant to have this number. */
  readonly id: string;
  readonly previousId: string;
  readonly sequence: number;
  /** The database that wrote the file. */
  readonly clusterId: number;
  /** The number of the first file of the chain, and the time of the chain's first mark. */
  readonly chain: number;
  readonly chainStartMs: number;
  /** The chain's latest mark before this file, and its latest mark at all, with the file that has it. */
  readonly markBefore?: Mark | undefined;
  readonly mark: Mark;
  readonly markSequence: number;
  /** The files of the chain that have changes, and the size of those changes. */
  readonly changeFiles: number;
  readonly changeBytes: number;
  /** The chain's latest complete full backup. */
  readonly fullBackup?: string | undefined;
  /** Whether the database has had raw keys during the chain. */
  readonly hasRawKeys: boolean;
  /** Whether the writer stopped in order after this file. */
  readonly isClosed: boolean;

  // Release 0.5 neither writes nor reads the further fields, here and in a manifest.

  /** The first file since the writer's clock last made a step, and the time of that file's first mark. Absent if there was no step. */
  readonly era?: { readonly sequence: number; readonly fromMs: number } | undefined;
  /** For how long the archive's writers had been running in all, by their monotonic clocks. */
  readonly steadyMs?: number | undefined;
  /**
   * Whether the writer looks for knocks: at all times, or only while it holds changes back for its interval. `always` is the word of a
   * database with `restore: 'ifEmpty'`, which also serves only once its chain has a full backup. Any other database says `whileRunning`.
   */
  readonly answersKnocks?: 'always' | 'whileRunning' | 'whileBusy' | undefined;
  /** Whether the chain began before its database had served a call. */
  readonly isFresh?: boolean | undefined;
  /** The `keep` of the file's writer. Releases up to 0.8 have it only in their manifests. */
  readonly keepMs?: number | undefined;
}

/** What follows the header of a file of changes. */
export type Block =
  /** Commits of transactional keys, as `packCommits` makes them. */
  | { readonly type: 'commits'; readonly packed: Uint8Array }
  | { readonly type: 'mark'; readonly mark: Mark }
  /** Records of the coordination machine: changes of keys, and leases. */
  | { readonly type: 'records'; readonly records: readonly raft_serverpb.KeyValue[] }
  /** All records of the accounts. */
  | { readonly type: 'accounts'; readonly revision: number; readonly records: readonly raft_serverpb.KeyValue[] }
  /** The records between these two are all that the machine had at `revision`. */
  | { readonly type: 'dumpStart' }
  | { readonly type: 'dumpEnd'; readonly revision: number }
  | { readonly type: 'raw'; readonly raw: flotillapb.RawChanges };

/** A file of changes. */
export interface ChangeFile {
  readonly header: ChangeFileHeader;
  readonly blocks: readonly Block[];
}

/** Describes a full backup, and is written after all its parts. */
export interface Manifest {
  readonly name: string;
  readonly archiveId: string;
  readonly chain: number;
  /** The backup has every commit up to this timestamp as a version. Later ones it may have as locks, or not at all. */
  readonly base: { readonly timestamp: bigint; readonly changeFiles: number; readonly changeBytes: number };
  /** A mark that is later than everything in the backup, and its file. The backup serves the times from there on. */
  readonly from: Mark;
  readonly fromSequence: number;
  readonly parts: number;
  /** The size of the backup before compression. */
  readonly bytes: number;
  /** How far coordination had come in the backup. */
  readonly revision: number;
  readonly accountsRevision: number;
  /** Empty if the backup has no raw keys. Releases 0.5 and 0.6 keep a digest of the keys here, and make a new backup if it does not fit. */
  readonly rawDigest: string;
  /** The `steadyMs` of the file with `from`, and the `keep` of the backup's writer. */
  readonly steadyMs?: number | undefined;
  readonly keepMs?: number | undefined;
}

const kinds = ['header', 'commits', 'mark', 'records', 'accounts', 'dumpStart', 'dumpEnd', 'raw'] as const;
const frameBytes = 5;

/** JSON in which each field named `timestamp` is a bigint. */
export function encodeJson(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value, (_, field: unknown) => (typeof field === 'bigint' ? String(field) : field)));
}

/** The inverse of `encodeJson`. @throws {SyntaxError} */
export function decodeJson<Value>(bytes: Uint8Array): Value {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
  return JSON.parse(text, (name, field: unknown) => (name === 'timestamp' ? BigInt(field as string) : field)) as Value;
}

/** About the bytes that a block takes. */
export function sizeOf(block: Block): number {
  if (block.type === 'commits') return block.packed.length;
  if (block.type === 'raw') return 128 + sizeOfPairs(block.raw.changes);
  return block.type === 'records' || block.type === 'accounts' ? sizeOfPairs(block.records) : 128;
}

function sizeOfPairs(pairs: readonly raft_serverpb.KeyValue[]): number {
  return pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}

/** The first format of an archive that can hold these blocks. */
export function formatOf(blocks: readonly Block[]): number {
  return blocks.some(({ type }) => type === 'raw') ? 2 : 1;
}

/** The content of a file of changes. */
export function encodeChangeFile({ blocks, header }: ChangeFile): Buffer {
  const framed = blocks.flatMap((block) => frame(block.type, payloadOf(block)));
  return Buffer.concat([...frame('header', encodeJson(header)), ...framed]);
}

/** The inverse of `encodeChangeFile`. @throws for any other content. */
export function decodeChangeFile(content: Buffer): ChangeFile {
  let header: ChangeFileHeader | undefined;
  const blocks: Block[] = [];
  for (let at = 0; at < content.length;) {
    const kind = kinds[content.readUInt8(at)];
    const end = at + frameBytes + content.readUInt32BE(at + 1);
    if (kind === undefined || end > content.length) throw new RangeError('a block cannot be read');
    const payload = content.subarray(at + frameBytes, end);
    if (kind === 'header') header = decodeJson<ChangeFileHeader>(payload);
    else blocks.push(blockOf(kind, payload));
    at = end;
  }
  if (typeof header?.mark.timestamp !== 'bigint') throw new RangeError('the header is missing');
  return { header, blocks };
}

function frame(kind: (typeof kinds)[number], payload: Uint8Array): Uint8Array[] {
  const frameHeader = Buffer.allocUnsafe(frameBytes);
  frameHeader[0] = kinds.indexOf(kind);
  frameHeader.writeUInt32BE(payload.length, 1);
  return [frameHeader, payload];
}

function payloadOf(block: Block): Uint8Array {
  switch (block.type) {
    case 'commits':
      return block.packed;
    case 'mark':
      return encodeJson(block.mark);
    case 'records':
      return encodeRecords(block.records);
    case 'accounts':
      return Buffer.concat([encodeRevision(block.revision), encodeRecords(block.records)]);
    case 'dumpStart':
      return new Uint8Array(0);
    case 'dumpEnd':
      return encodeRevision(block.revision);
    case 'raw':
      return flotillapb.RawChanges.encode(block.raw);
  }
}

function blockOf(type: Block['type'], payload: Buffer): Block {
  switch (type) {
    case 'commits':
      return { type, packed: payload };
    case 'mark':
      return { type, mark: decodeJson<Mark>(payload) };
    case 'records':
      return { type, records: flotillapb.CutPage.decode(payload).pairs };
    case 'accounts':
      return { type, revision: decodeRevision(payload), records: flotillapb.CutPage.decode(payload.subarray(8)).pairs };
    case 'dumpStart':
      return { type };
    case 'dumpEnd':
      return { type, revision: decodeRevision(payload) };
    case 'raw':
      return { type, raw: flotillapb.RawChanges.decode(payload) };
  }
}

function encodeRecords(pairs: readonly raft_serverpb.KeyValue[]): Uint8Array {
  return flotillapb.CutPage.encode(flotillapb.CutPage.create({ pairs }));
}

function encodeRevision(revision: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(BigInt(revision));
  return bytes;
}

function decodeRevision(payload: Buffer): number {
  return Number(payload.readBigUInt64BE());
}
