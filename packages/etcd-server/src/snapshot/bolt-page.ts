/**
 * The parts of a bbolt database file, in which etcd keeps its data: pages of 4 KiB with B+ trees of keys, one tree for each
 * bucket, and one of the buckets. All numbers are little-endian. Source: bbolt's page.go, bucket.go and db.go.
 */
export const pageBytes = 4_096;
/** The size of a page's header: its number, kind, count of elements, and count of overflow pages. */
export const pageHeaderBytes = 16;
/** The size of an element's header; keys and values follow all the headers. */
export const elementBytes = 16;

/** The kinds of pages. */
export const pageKind = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 } as const;
/** An element of a leaf that is a bucket. */
export const bucketFlag = 0x01;

/** The fields of the first two pages: which tree is the database's, and how large the file is. */
export const metaLayout = {
  magic: 0xed0cdaed,
  version: 2,
  /** From the page's start on. */
  magicAt: 16,
  versionAt: 20,
  pageSizeAt: 24,
  rootAt: 32,
  freelistAt: 48,
  endAt: 56,
  transactionAt: 64,
  checksumAt: 72,
} as const;

const fnvOffset = 0xcbf29ce484222325n;
const fnvPrime = 0x100000001b3n;

/** FNV-1a with 64 bits. */
export function fnv64(bytes: Uint8Array): bigint {
  let hash = fnvOffset;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * fnvPrime);
  return hash;
}
