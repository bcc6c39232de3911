import { setFlagsFromString } from 'node:v8';

/**
 * Lets the young generation's collections free short-lived buffers. By default V8 marks the whole heap for each 64 MiB of new buffers, and on
 * Node 26 that mostly comes first. Large writes then cost a node more in full collections than in all its other work.
 */
export function collectBuffersYoung(): void {
  setFlagsFromString('--external-memory-accounted-in-global-limit');
}
