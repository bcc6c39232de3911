import type { RegionDirectory } from '@flotilla/client/routing';
import { KnownWatermarks } from './known-watermarks.ts';
import { ReadFloor } from './read-floor.ts';
import { StoreDistances } from './store-distances.ts';

/** What a client knows for its nearby reads. */
export interface NearbySession {
  readonly floor: ReadFloor;
  readonly watermarks: KnownWatermarks;
  readonly distances: StoreDistances;
}

const sessions = new WeakMap<RegionDirectory, NearbySession>();

/** The clients that share routes share a session, as the clients of one `Database` for texts and for bytes do. */
export function sessionOf(directory: RegionDirectory): NearbySession {
  return sessions.getOrInsertComputed(directory, () => ({
    floor: new ReadFloor(),
    watermarks: new KnownWatermarks(),
    distances: new StoreDistances(),
  }));
}
