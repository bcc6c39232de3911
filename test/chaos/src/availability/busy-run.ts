import type { Runtime } from '@flotilla/runtime';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { type CallKind, callKinds, readRecords, successesOf } from './call-record.ts';
import { startFlotilla } from './flotilla-subject.ts';
import type { BusyOptions } from './options.ts';
import { awaitService, violationsOf } from './subject.ts';
import { withVerdict } from './verdict.ts';

/** The rate has to be back this long after the overload. */
const recoveryMs = 5_000;
/** The time over which a rate is measured. */
const windowMs = 3_000;

/** Overloads the machine for a while, and judges the calls of that time and the rate afterwards. */
export function runBusy(options: BusyOptions, runtime: Runtime, say: (line: string) => void): Promise<boolean> {
  const { holdMs, loops, timeoutMs } = options;
  const pass = async (ms: number): Promise<readonly [number, number]> => {
    const fromMs = Date.now();
    await runtime.timers.sleep(ms);
    return [fromMs, Date.now()];
  };
  return withVerdict(say, async (directory, judge) => {
    const callerOptions = ['--timeout-ms', String(timeoutMs), '--etcd-timeout-ms', String(timeoutMs)];
    const site = { directory, network: undefined, nodes: 3 };
    const subject = await startFlotilla(site, { hasTls: false, isEmbedded: false, callerOptions }, runtime);
    try {
      await awaitService(subject, timeoutMs);
      const before = await pass(windowMs);
      say(`${loops} busy loops for ${holdMs / 1_000} s`);
      const loop = (): ProcessUnderTest =>
        new ProcessUnderTest('a loop', ['-c', 'while :; do :; done'], { command: '/bin/sh' });
      const busy = Array.from({ length: loops }, loop);
      const during = await pass(holdMs);
      await Promise.all(busy.map((one) => one.stop('SIGKILL')));
      await pass(recoveryMs);
      const after = await pass(windowMs);
      const records = subject.callers
        .flatMap(({ logPath }) => readRecords(logPath))
        .filter(({ beganMs }) => beganMs >= before[0]);
      const rateOf = (kind: CallKind, [fromMs, toMs]: readonly [number, number]): number =>
        (1_000 * successesOf(records, kind, fromMs, toMs).length) / (toMs - fromMs);
      say(
        `${'calls a second'.padEnd(16)}${['before', 'busy', 'after', 'slowest ms'].map((cell) => cell.padStart(12)).join('')}`,
      );
      for (const kind of callKinds) {
        const own = records.filter((record) => record.kind === kind);
        const slowestMs = Math.max(0, ...own.map(({ beganMs, endedMs }) => endedMs - beganMs));
        const cells = [...[before, during, after].map((window) => rateOf(kind, window).toFixed(1)), String(slowestMs)];
        say(kind.padEnd(16) + cells.map((cell) => cell.padStart(12)).join(''));
        const early = own.filter(({ beganMs, endedMs, error }) => error !== undefined && endedMs - beganMs < timeoutMs);
        judge([
          ...early.map(({ beganMs, endedMs, error }) => `${kind} failed after ${endedMs - beganMs} ms: ${error}`),
          ...(rateOf(kind, after) < rateOf(kind, before) / 2 ? [`${kind} has not got its rate back`] : []),
        ]);
      }
      judge(violationsOf(subject));
    } finally {
      await subject.close();
    }
  });
}
