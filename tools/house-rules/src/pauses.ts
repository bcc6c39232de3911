import type { Rule, SourceFile, Violation } from './tree.ts';

/** The files that may sleep in a loop of their own, each with its reason. The list only shrinks. */
const exceptions: Readonly<Record<string, string>> = {
  'packages/runtime/src/retry.ts': 'has the loops that all others use',
  'packages/runtime/src/durable-files.ts': 'works on the real disk, without a runtime',
  'packages/scheduler/src/timestamp-oracle.ts': 'waits until the clock has reached a computed time',
  'packages/raftstore/src/consistency/hash-pace.ts': 'paces work by its bytes',
  'packages/queue/src/job-waits.ts': "pauses for a tenth of the time waited, by the queue's clock",
  'packages/scheduler/src/member/node-survey.ts': "a founder's second round follows the first without a pause",
  'packages/coordination/src/registry/kept-registration.ts': 'tells its listeners the length of each pause beforehand',
  'packages/coordination/src/registry/service-feed.ts': 'a refusal gets the longest pause, and a reader can end it',
  'packages/discovery/src/client/app-feeds.ts': 'pauses only once all nodes have failed, and a new feed ends the pause',
  'packages/discovery/src/node/startup.ts': 'a peer that is heard of ends the pause',
  'packages/discovery/src/peer/outbox.ts': 'shares its pauses with deliveries that are due by a timer',
  'packages/archive/src/archive-handover.ts': 'probes at an even rate until a deadline, which also ends a probe',
  'packages/archive/src/ownership/opening.ts': 'most of its steps follow each other without a pause',
  'packages/collection/src/indexes/index-management.ts': 'pauses only while another client does the next step',
  'packages/collection/src/migration/migration.ts': 'pauses only while another client does the next step',
  'apps/cli/src/coordination/process-tree.ts': 'counts its pauses, and has no clock',
};

/** Code that tests run, which may wait as it likes. */
const testCode = /^packages\/test-harness\//;

/** Pauses: a loop that pauses and tries again is `retry`, `poll` or `repeat` of the package `runtime`. */
export const pausesRule: Rule = {
  name: 'pauses',
  check: (tree) =>
    tree.files
      .filter(({ path }) => /^(?:apps|packages)\/[^/]+\/src\/.*\.ts$/.test(path) && !testCode.test(path))
      .flatMap((file): Violation[] => {
        const { path } = file;
        const lines = sleepsInLoops(file);
        if (exceptions[path] === undefined)
          return lines.map((line) => ({ path, line, message: 'sleeps in a loop; take retry, poll or repeat' }));
        return lines.length > 0 ? [] : [{ path, line: 0, message: 'sleeps in no loop; take it off the exceptions' }];
      }),
};

/** The numbers of the lines. The formatter's indentation tells which lines enclose another. */
function sleepsInLoops({ text }: SourceFile): number[] {
  const enclosing: { readonly depth: number; readonly isLoop: boolean }[] = [];
  return text.split('\n').flatMap((line, position) => {
    const depth = line.search(/\S/);
    // A line that begins with a parenthesis goes on with a header of several lines.
    if (depth < 0 || /^\s*(?:\*|\/\/|\/\*|\))/.test(line)) return [];
    while ((enclosing.at(-1)?.depth ?? -1) >= depth) enclosing.pop();
    enclosing.push({ depth, isLoop: /^\s*(?:\w+: )?(?:for|while|do)\b[ (]/.test(line) });
    return /\bsleep\(/.test(line) && enclosing.some(({ isLoop }) => isLoop) ? [position + 1] : [];
  });
}
