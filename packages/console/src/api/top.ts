// The answer of `/api/top` is what `flotilla top --json` prints.
export type { LoadOrder, LoadStats, LoadView } from '@flotilla/transaction';
