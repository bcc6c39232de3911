// @ts-check
// The soak tier, `npm test -- --soak`. A check is `STEP`, or `STEP FILE` where the step runs many files of tests.
/** @import { JobEnd, Lane, Part, Verdict } from './part.ts' */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../setup.mjs';
import { readTestReports } from '../test-reports.mjs';
import { inBatches } from './batches.mjs';
import { git } from './checkout.mjs';
import { browser, fromCondaForge, fromDebian, helm, otherNodes, ownFileSystems } from './needs.mjs';
import { wordsOf } from './selection.mjs';

const npmTest = ['tools/dev/src/test.mjs', '--soak'];

/** @typedef {{ name: string, lane: Lane, folders?: string[], apart?: string[] }} Step */
/** @type {Step[] | undefined} */
let listed;

function steps() {
  listed ??= JSON.parse(execFileSync(process.execPath, [...npmTest, '--list'], { cwd: root, encoding: 'utf8' }));
  return listed ?? [];
}

/**
 * The share of a job that a check takes, so that a job lasts a few minutes. Files are judged when their job ends, because only then
 * vitest tells of errors outside the tests.
 * @param {string} check
 */
function weightOf(check) {
  const isEndToEnd = check.includes(' test/e2e/');
  if (check.endsWith('.soak.test.ts')) return isEndToEnd ? 50 : 100;
  if (isEndToEnd) return 16;
  return check.endsWith('.long.test.ts') ? 10 : 1;
}

/**
 * The verdicts on the files of one run of vitest. A failure that belongs to none of the files leaves all of them without a verdict.
 * @param {readonly string[]} checks
 * @param {{ failures: string[], files?: { file: string, hasFailed: boolean, passed: number, skipped: string[] }[] }} reports
 * @param {JobEnd} end
 * @returns {Verdict[]}
 */
export function judgeFiles(checks, { failures, files = [] }, { status }) {
  /** @type {(failure: string, file: string) => boolean} */
  const isOf = (failure, file) => failure.startsWith(`${file}:`) || failure.startsWith(`${file}\n`);
  const verdicts = checks.flatMap((check) => {
    const report = files.find(({ file }) => file === wordsOf(check)[1]);
    if (report === undefined) return [];
    const own = failures.filter((failure) => isOf(failure, report.file));
    if (report.hasFailed || own.length > 0)
      return [{ check, failure: own.join('\n') || 'the file did not run to its end' }];
    return [/** @type {Verdict} */ ({ check, skipped: report.skipped, isEmpty: report.passed === 0 })];
  });
  const failed = verdicts.filter(({ failure }) => failure !== undefined);
  const isExplained = failures.every((failure) => checks.some((check) => isOf(failure, wordsOf(check)[1])));
  // `npm test` ends with 69 when every test has skipped itself.
  return isExplained && (status === 0 || status === 69 || failed.length > 0) ? verdicts : failed;
}

/** @type {Part} */
export const soakPart = {
  name: 'soak',
  // Without one of these, tests would skip themselves.
  lacks: () => [
    ...otherNodes(),
    ...fromCondaForge('seaweedfs', 'weed'),
    ...helm(),
    ...fromDebian('etcd-server etcd-client', 'etcd', 'etcdctl'),
    ...browser(),
    ...fromDebian('iproute2 nftables', 'ip', 'nft'),
    ...fromDebian('openssl jq', 'openssl', 'jq'),
    ...ownFileSystems(),
  ],
  async checks() {
    const files = git(root, 'ls-files', '*.test.ts');
    return steps().flatMap(({ name, folders, apart = [] }) => {
      if (folders === undefined) return [name];
      const own = files.filter((file) => folders.some((folder) => file.startsWith(folder)) && !apart.includes(file));
      return own.map((file) => `${name} ${file}`).sort((one, other) => weightOf(one) - weightOf(other));
    });
  },
  jobs(open) {
    const batches = inBatches(
      open,
      (batch, check) => [...batch, check].reduce((sum, each) => sum + weightOf(each), 0) <= 100,
    );
    return batches.map(({ section, checks, items }) => {
      const step = steps().find(({ name }) => name === section);
      const job = {
        checks,
        lane: step?.lane ?? 'shared',
        repeat: (/** @type {string} */ check) => `npm test -- --soak --only ${check}`,
      };
      const args = [...npmTest, '--only', section];
      if (step?.folders === undefined)
        return { ...job, args, judge: ({ status }) => (status === 0 ? [{ check: section }] : []) };
      // A folder of this process cannot hold the reports of an earlier run.
      const reports = join(root, '.reports', 'release-check', `${process.pid}-${items[0]?.replaceAll('/', '-')}`);
      /** @param {JobEnd} end */
      const judge = (end) => {
        const verdicts = judgeFiles(checks, readTestReports(reports), end);
        rmSync(reports, { recursive: true, force: true });
        return verdicts;
      };
      return { ...job, args: [...args, '--reports', reports, ...items], judge };
    });
  },
};
