// @ts-check
// The course of `npm test` after the build. nx runs and caches the checks of each lane:
//
//   certain      needs no cluster and cannot fail by chance. These checks come first, and a failure ends the run.
//   alone        replaces built files or measures rates. Nothing runs beside such a check.
//   quiet        judges how soon a cluster serves. Only the background runs beside such a check.
//   cluster      may run real nodes by the real clock. At most one such check runs for each core, so that none starves by accident.
//   shared       has the quick files and those in simulated time, and runs beside the clusters.
//   background   plays simulated time at a low priority, since waiting for a core does it no harm.
/** @import { Check, Lane } from './list.mjs' */
/** @import { Options } from './options.mjs' */
/** @import { Result } from './results.mjs' */
import { spawn } from 'node:child_process';
import { once, setMaxListeners } from 'node:events';
import { existsSync, mkdtempDisposableSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { bin, quietNx, root } from '../setup.mjs';
import { hashOfMachine } from './machine.mjs';
import { reportsFolder, summaryOf } from './results.mjs';

/**
 * Runs checks, prints their summary, and resolves with the exit code.
 * @param {readonly Check[]} checks
 * @param {Options} options
 */
export async function runChecks(checks, { tier, all, only, moreArgs }) {
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stop.abort());
  // The end-to-end checks install the package here once, and share it.
  using installation = mkdtempDisposableSync(join(tmpdir(), 'flotilla-installation-'));
  const env = quietNx({
    ...process.env,
    FLOTILLA_TIER: tier,
    FLOTILLA_CHECK_KEY: `${tier} ${hashOfMachine()}`,
    FLOTILLA_SHARED_INSTALLATION: installation.path,
  });
  /** @type {Map<string, Result>} */
  const results = new Map();

  /** @type {(names: readonly string[], args: readonly string[]) => Promise<void>} */
  const run = async (names, args) => {
    if (names.length === 0 || stop.signal.aborted) return;
    /** @param {string} name */
    const fileOf = (name) => join(root, reportsFolder, `${name}.json`);
    for (const name of names) rmSync(fileOf(name), { force: true });
    const child = spawn(process.execPath, args, { cwd: root, env, stdio: ['ignore', 'inherit', 'inherit'] });
    stop.signal.addEventListener('abort', () => child.kill());
    await once(child, 'exit');
    for (const name of names) {
      const file = fileOf(name);
      if (existsSync(file)) results.set(name, JSON.parse(readFileSync(file, 'utf8')));
      else if (!stop.signal.aborted)
        results.set(name, { passed: 0, failed: 1, seconds: 0, failure: 'it has no result' });
    }
  };
  /** @type {(lane: Lane, parallel: number) => Promise<void>} */
  const runLane = (lane, parallel) => {
    const names = checks.filter((check) => check.lane === lane).map(({ name }) => name);
    const flags = [`--parallel=${parallel}`, '--output-style=stream-without-prefixes', `--skip-nx-cache=${all}`];
    return run(names, [bin('nx'), 'run-many', ...flags, '--targets', ...names.map((name) => `check-${name}`)]);
  };
  const hasFailed = () => results.values().some(({ failed }) => failed > 0);

  const cores = availableParallelism();
  if (only !== undefined) await run([only], ['tools/dev/src/checks/task.mjs', only, ...moreArgs]);
  else await runLane('certain', cores);
  if (only === undefined && !hasFailed()) {
    await runLane('alone', 1);
    // The quick tier leaves the cores to its shared lane. In the others, the clusters take longest.
    const shared = tier === 'quick' ? cores + 1 : Math.ceil(cores / 2);
    await Promise.all([
      runLane('background', cores),
      runLane('quiet', 1).then(() => Promise.all([runLane('cluster', cores), runLane('shared', shared)])),
    ]);
  }
  const tierFlag = tier === 'quick' ? '' : `--${tier} `;
  const seed = process.env['FLOTILLA_CHECK_SEED'];
  process.stdout.write(`${summaryOf(results, (name) => `npm test -- ${tierFlag}--seed ${seed} --only ${name}`)}\n`);
  if (hasFailed()) return 1;
  return stop.signal.aborted ? 130 : 0;
}
