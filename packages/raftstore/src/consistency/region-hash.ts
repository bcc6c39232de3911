import { createHash } from 'node:crypto';
import { type EngineReader, type KeyValue, storedFamilies } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { packPairs, regionPairs } from '../snapshot/pair-block.ts';

/** The length of a region's hash. */
export const hashBytes = 32;

/**
 * The hash of a region: of its range, epoch and members, then of the pairs of each column family in key order, as `packPairs`
 * lays them out. Replicas that agree have the same bytes here, and no others do.
 *
 * SHA-256 rather than a faster checksum: Node brings it, processors have instructions for it (1.8 GB/s measured, more than
 * LevelDB reads), and equal hashes then prove equal data. `afterRead` is awaited between reads, and may pause the hash or end it.
 */
export async function hashRegion(
  reader: Pick<EngineReader, 'iterate'>,
  region: metapb.Region,
  signal: AbortSignal,
  afterRead?: (pairs: readonly KeyValue[]) => Promise<void>,
): Promise<Uint8Array> {
  const hash = createHash('sha256');
  const peers = [...region.peers].sort((left, right) => left.id - right.id);
  hash.update(metapb.Region.encode({ ...region, peers }));
  for (const family of storedFamilies) {
    // An empty history leaves the hash as stores of earlier versions compute it.
    let isNamed = family !== 'history';
    if (isNamed) hash.update(family);
    for await (const pairs of regionPairs(reader, family, region)) {
      signal.throwIfAborted();
      if (!isNamed) hash.update(family);
      isNamed = true;
      // One block for many pairs: each update of a hash costs a microsecond.
      hash.update(packPairs(pairs));
      await afterRead?.(pairs);
    }
  }
  return hash.digest();
}
