// How locks, semaphores and elections tell people which program holds them.
import type { Runtime } from '@flotilla/runtime';

/** This program as `billing (host:pid)`, or as `host:pid` if it has no name. Empty in a simulation. */
export function programName({ describeClient, processName }: Runtime): string {
  const [name, process] = [describeClient?.().name ?? '', processName?.() ?? ''];
  return name === '' ? process : `${name} (${process})`;
}

/**
 * The value of a candidate's place belongs to its observers. So the name of its program has a key of its own on the same lease: this
 * prefix, and the lease's id in hexadecimal digits. The prefix lies outside all elections, where etcd's recipes would see a rival.
 */
export const candidatePrefix = '/elections.programs/';
