// Which database a collection belongs to, so that a transaction of another one can refuse it.
import type { ClusterReach } from '@flotilla/client/routing';
import type { CallTime } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape } from './collection-shape.ts';

/** Tells databases apart. Several clients of one database have equal homes. */
export interface Home {
  readonly clusterId: unknown;
  /** The store of a database that is alone in this process. Such databases may share an id, as copies of a directory do. */
  readonly soleStore: object | undefined;
}

/** The home of a client. Its id follows a cluster that is restored. */
export function homeOf(reach: Pick<ClusterReach, 'localStore' | 'routes' | 'schedulerClient'>): Home {
  const { localStore } = reach.routes ?? reach;
  const { schedulerClient } = reach;
  return {
    get clusterId() {
      return schedulerClient.clusterId;
    },
    soleStore: localStore?.isAlone === true ? localStore : undefined,
  };
}

/** Whether two homes are those of one database. */
export function isSameDatabase(one: Home, other: Home): boolean {
  if (one.clusterId !== other.clusterId) return false;
  return one.soleStore === undefined || other.soleStore === undefined || one.soleStore === other.soleStore;
}

/** What has to hold before a handle stores a value: the unique indexes that it declares are ready. */
export interface Uniqueness {
  /** Whether that is known without a request. */
  readonly isEnforced: boolean;
  check(time: CallTime): Promise<void>;
}

const made = new WeakMap<
  object,
  { readonly shape: unknown; readonly home: Home; readonly uniqueness: Uniqueness | undefined }
>();

/** Notes a collection that a client has made. */
export function registerCollection<Value, Key>(
  collection: object,
  shape: CollectionShape<Value, Key>,
  home: Home,
  uniqueness: Uniqueness | undefined,
): void {
  made.set(collection, { shape, home, uniqueness });
}

/** The check of a collection's declared indexes, if it declares any. */
export function uniquenessOf(collection: object): Uniqueness | undefined {
  return made.get(collection)?.uniqueness;
}

/** @throws {TransactionError} with code `invalidArgument` for what is no collection of the database `home`. */
export function shapeOf<Value, Key>(collection: object, home: Home, field = 'in'): CollectionShape<Value, Key> {
  const found = made.get(collection);
  if (found === undefined)
    throw invalid(`${field}: expected what db.collection(name) returns, got ${shown(collection)}`);
  const shape = found.shape as CollectionShape<Value, Key>;
  if (isSameDatabase(found.home, home)) return shape;
  throw invalid(`${field}: the collection ${shown(shape.name)} belongs to another database`);
}
