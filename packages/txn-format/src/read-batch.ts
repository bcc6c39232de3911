/** The most gets of one `KvBatchRead`, in all its regions. A store reads them without a pause, which holds up its thread. */
export const maxBatchGets = 256;

/** The most scans of one `KvBatchRead`. Each has a snapshot of the engine open. */
export const maxBatchScans = 16;
