// The answer of `/api/top` is what `flotilla top --json` prints.
export type { LoadFigures, LoadOrder, LoadView } from '@flotilla/transaction';
