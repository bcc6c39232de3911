// @ts-check
/** @import { Context } from './terms.ts' */
import { presentCommit, seedOf } from '../commit-seed.mjs';
import { Journal } from './journal.mjs';
import { keyOf } from './key.mjs';

/**
 * Reads a checkout that has been built.
 * @param {import('./sources.mjs').Sources} sources Listed before the build, so that a change during the build is noticed too.
 * @param {Journal} journal
 * @param {number} seed
 * @returns {Context}
 */
export function contextOf(sources, journal = new Journal(sources.root), seed = seedOf(presentCommit(sources.root))) {
  return { sources, key: keyOf(sources), journal, seed };
}
