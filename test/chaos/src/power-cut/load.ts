// The raw keys hold 128 MiB in all. That is twice a node's write buffer, so that later writes cannot hide the loss of a log file.

export const valueBytes = 16 * 1024;
export const rawWriters = 16;
export const rawKeysPerWriter = 512;
