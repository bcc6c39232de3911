// @ts-check
// The programs from conda-forge that thorough tests use. `.ci/run` fetches them into the user's cache, where later runs find them.
import { execFile } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { findKept, keep } from './user-cache.mjs';

const programs = [
  { spec: 'nodejs=24', isNode: true, use: 'the main job on Node 24' },
  { spec: 'nodejs', isNode: true, use: 'the main job on the newest Node' },
  { spec: 'seaweedfs', isNode: false, use: 'the archive in S3' },
  { spec: 'kubernetes-helm', isNode: false, use: "the chart's values" },
];
/** Each package stands for its newest version, so it is fetched again after this time. */
const freshDays = 7;

/** @param {string} spec */
function nameOf(spec) {
  return `${spec.replace('=', '-')}-${process.platform}-${process.arch}`;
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

/** Puts the fetched programs at the end of the `PATH`, and the versions of Node into `FLOTILLA_OTHER_NODES` unless that is set. */
export function useKeptPrograms() {
  /** @param {boolean} wantsNodes */
  const foldersOf = (wantsNodes) =>
    programs
      .filter(({ isNode }) => isNode === wantsNodes)
      .flatMap(({ spec }) => findKept(nameOf(spec))?.folder ?? [])
      .map((folder) => join(folder, 'bin'));
  process.env['PATH'] = [process.env['PATH'], ...foldersOf(false)].join(delimiter);
  process.env['FLOTILLA_OTHER_NODES'] ??= foldersOf(true)
    .map((folder) => join(folder, 'node'))
    .join(delimiter);
}
