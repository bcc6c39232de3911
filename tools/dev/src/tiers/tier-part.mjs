// @ts-check
// A tier of `npm test` as a part: its checks, and the jobs that run them.
/** @import { Job, Part } from '../checks/terms.ts' */
/** @import { FileCheck, ProgramCheck, Tier } from './checks.mjs' */
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { wordsOf } from '../checks/words.mjs';
import { bin } from '../setup.mjs';
import { checksOf } from './checks.mjs';
import { endToEndProject } from './groups.mjs';
import { judgeFiles, judgeSummary, newReportsFolder, takeTestReports } from './reports.mjs';
import { secondsOf } from './times.mjs';

/** A longer job saves the start of a process. Shorter jobs let the lanes end together, and lose less when the run is killed. */
const secondsOfJob = 240;

/** The end-to-end jobs of a run install the package here once, and share it. */
const installation = join(tmpdir(), `flotilla-installation-${process.pid}-${Date.now()}`);
process.once('exit', () => rmSync(installation, { recursive: true, force: true, maxRetries: 5 }));

/**
 * @param {Tier} tier
 * @returns {Part}
 */
export function tierPart(tier) {
  /** @type {(FileCheck | ProgramCheck)[]} */
  let all = [];
  return {
    name: tier,
    lacks: () => [],
    async checks({ sources }) {
      all = checksOf(tier, sources);
      return all.map(({ name }) => name);
    },
    jobs(names, seedOf) {
      const chosen = new Set(names);
      const checks = all.filter(({ name }) => chosen.has(name));
      const jobs = [
        ...checks.flatMap((check) => ('args' in check ? [programJob(tier, check, seedOf)] : [])),
        ...batchesOf(
          tier,
          checks.flatMap((check) => ('file' in check ? [check] : [])),
        ).map((batch) => filesJob(tier, batch)),
      ];
      // The longest job comes first, so that short ones fill the end.
      return jobs.sort((one, other) => totalSeconds(tier, other.checks) - totalSeconds(tier, one.checks));
    },
  };
}

/**
 * @param {Tier} tier
 * @param {readonly string[]} checks
 */
function totalSeconds(tier, checks) {
  return checks.reduce((sum, check) => sum + secondsOf(tier, check), 0);
}

/**
 * Divides files among runs of vitest. The files that can share a run are cut, in their order, into the fewest batches of about equal time.
 * @param {Tier} tier
 * @param {readonly FileCheck[]} checks
 */
function batchesOf(tier, checks) {
  /** @type {Map<string, FileCheck[]>} */
  const kinds = new Map();
  for (const check of checks) {
    const { name, lane, file, settings } = check;
    // The few certain files of all groups share their processes.
    const group = lane === 'certain' ? [] : [wordsOf(name)[0], settings];
    const kind = JSON.stringify([lane, projectOf(file), ...group]);
    kinds.set(kind, [...(kinds.get(kind) ?? []), check]);
  }
  return [...kinds.values()].flatMap((kind) => {
    const seconds = totalSeconds(
      tier,
      kind.map(({ name }) => name),
    );
    const share = seconds / Math.ceil(seconds / secondsOfJob);
    /** @type {FileCheck[][]} */
    const batches = [];
    let before = 0;
    for (const check of kind) {
      const own = secondsOf(tier, check.name);
      const place = Math.floor((before + own / 2) / share);
      batches[place] = [...(batches[place] ?? []), check];
      before += own;
    }
    return batches.filter(Boolean);
  });
}

/**
 * The root of vitest for a file.
 * @param {string} file
 */
function projectOf(file) {
  return file.startsWith(`${endToEndProject}/`) ? endToEndProject : '.';
}

/**
 * @param {Tier} tier
 * @param {readonly FileCheck[]} batch
 * @returns {Job}
 */
function filesJob(tier, batch) {
  const { lane, file, settings } = /** @type {FileCheck} */ (batch[0]);
  const { nodeFlags = [], launcher, environment } = settings;
  const project = projectOf(file);
  const reports = newReportsFolder();
  // With its cache, vitest would order the files by their times in the last run.
  const flags = ['--no-cache', '--maxWorkers=1', `--root=${project}`, ...nodeFlags.map((flag) => `--execArgv=${flag}`)];
  const files = batch.map((check) => posix.relative(project, check.file));
  return {
    checks: batch.map(({ name }) => name),
    lane,
    args: [...(launcher === undefined ? [bin('vitest'), 'run'] : [launcher]), ...flags, ...files],
    environment: {
      ...environmentOf(tier),
      ...environment,
      FLOTILLA_TEST_REPORTS: reports,
      FLOTILLA_SHARED_INSTALLATION: installation,
    },
    repeat: (check) => repeatCommand(tier, check),
    judge: (end) => judgeFiles(batch, takeTestReports(reports), end),
  };
}

/**
 * @param {Tier} tier
 * @param {ProgramCheck} check
 * @param {(check: string) => number} seedOf
 * @returns {Job}
 */
function programJob(tier, { name, lane, args, writesSummary = false, takesSeed = false }, seedOf) {
  const reports = newReportsFolder();
  const seed = takesSeed ? seedOf(name) : undefined;
  return {
    checks: [name],
    lane,
    seed,
    args: [
      ...args,
      ...(takesSeed ? ['--seed', `${seed}`] : []),
      ...(writesSummary ? ['--summary-file', join(reports, 'summary.json')] : []),
    ],
    environment: environmentOf(tier),
    repeat: (check) => repeatCommand(tier, check),
    judge(end) {
      if (writesSummary) return judgeSummary(name, reports, end);
      return end.status === 0 ? [{ check: name }] : [];
    },
  };
}

/**
 * What tests and `vitest.config.ts` read. Node starts more slowly with further certificate authorities, and of the
 * thousands of processes only npm needs them.
 * @param {Tier} tier
 */
function environmentOf(tier) {
  const authorities = { FLOTILLA_NPM_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'], NODE_EXTRA_CA_CERTS: undefined };
  return {
    FLOTILLA_THOROUGH: tier === 'quick' ? '0' : '1',
    FLOTILLA_SOAK: tier === 'soak' ? '1' : '0',
    ...(tier === 'soak' ? {} : authorities),
  };
}

/**
 * @param {Tier} tier
 * @param {string} check
 */
function repeatCommand(tier, check) {
  return `npm test -- ${tier === 'quick' ? '' : `--${tier} `}--only ${check}`;
}
