/** A full run has the product's own sizes. A small run has an eighth of them, and so comes to most steps much sooner. */
export const sizes = ['small', 'full'] as const;

/** One of {@link sizes}. */
export type Size = (typeof sizes)[number];

/** What the write buffer, the regions, the data and the length of a run are multiplied by. */
export const scaleOf: Readonly<Record<Size, number>> = { small: 1 / 8, full: 1 };

export const valueBytes = 16 * 1024;
export const rawWriters = 16;
/** At the full size, the raw keys hold 128 MiB in all. That is twice a node's write buffer, so that later writes cannot hide the loss of a log file. */
export const rawKeysPerWriter = 512;
