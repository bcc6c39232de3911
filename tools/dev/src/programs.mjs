// @ts-check
// The programs from conda-forge that thorough tests use. `.ci/run` fetches them into the user's cache, where later runs find them.
import { execFile } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { findKept, keep } from './user-cache.mjs';

const programs = [
  { spec: 'seaweedfs', use: 'the archive in S3' },
  { spec: 'kubernetes-helm', use: "the chart's values" },
];
/** Each package stands for its newest version, so it is fetched again after this time. */
const freshDays = 7;

/** @param {string} spec */
function nameOf(spec) {
  return `${spec}-${process.platform}-${process.arch}`;
}

/** Fetches what is missing or old, one package after the other, since micromamba locks its own cache. An old copy serves if that fails. */
export async function fetchPrograms() {
  for (const { spec, use } of programs) {
    const kept = findKept(nameOf(spec));
    if (kept !== undefined && kept.ageDays < freshDays) continue;
    /** @param {string} folder */
    const fetch = (folder) =>
      promisify(execFile)(
        'micromamba',
        ['create', '--yes', '--quiet', '--prefix', folder, '--channel', 'conda-forge', spec],
        {
          timeout: 300_000,
        },
      );
    await keep(nameOf(spec), fetch).catch((error) => {
      const reason = `${spec} could not be fetched with micromamba: ${error.message.trim().split('\n').at(-1)}`;
      process.stdout.write(
        kept === undefined ? `skipped: ${use}, since ${reason}\n` : `an older copy serves, since ${reason}\n`,
      );
    });
  }
}

/** Puts the fetched programs at the end of the `PATH`. */
export function useKeptPrograms() {
  const folders = programs.flatMap(({ spec }) => findKept(nameOf(spec))?.folder ?? []);
  process.env['PATH'] = [process.env['PATH'], ...folders.map((folder) => join(folder, 'bin'))].join(delimiter);
}
