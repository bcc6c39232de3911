import { getHeapStatistics } from 'node:v8';

/** What a node needs of its heap without any keys, the young generation included. */
const reservedBytes = 96 * 1024 * 1024;
const leastBytes = 4 * 1024 * 1024;

/** Bytes of this thread's heap for the index of coordination. A quarter of what is free stays for requests and for the garbage collector. */
export function coordinationHeapBytes(): number {
  return Math.max(leastBytes, Math.floor(0.75 * (getHeapStatistics().heap_size_limit - reservedBytes)));
}
