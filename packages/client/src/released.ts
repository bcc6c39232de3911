// The old forms that programs still import from this package. See `test/compat/README.md`.
import type { RawClient as WholeRawClient } from './raw-client.ts';

export type { WholeRawClient };

type KeyCall = 'get' | 'put' | 'delete' | 'scan' | 'scanPages' | 'getMany' | 'putMany' | 'deleteMany';

/** The calls of a raw client that programs may implement themselves. `createRawClient` gives a `WholeRawClient`. */
export interface RawClient
  extends Pick<WholeRawClient, KeyCall | 'storeReports' | 'regionHash' | 'takeCut' | 'close'> {}
