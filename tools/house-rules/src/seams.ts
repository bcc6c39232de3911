import type { Rule, Violation } from './tree.ts';

const forbidden: readonly (readonly [RegExp, string])[] = [
  [/(?<![.\w])set(?:Timeout|Interval|Immediate)\(|\bAbortSignal\.timeout\(/, 'arms a timer of its own; take Timers'],
  [/\bprocess\.nextTick\(|\bqueueMicrotask\(/, "stops under Jest's fake timers; take realNextTick or a promise"],
  [/\bDate\.now\(|new Date\(\)|\bperformance\.now\(|process\.hrtime/, 'reads a clock of its own; take Clock'],
  [/\bMath\.random\(|\brandomUUID\(|\brandomBytes\(/, 'draws chance of its own; take Random'],
  [/\bprocess\.(?:exit|on|env|argv)\b/, 'touches process-wide state; only apps do'],
];

/**
 * The files that may use real time, randomness and the process directly. Among them, a simulation replaces the globals for a user's
 * program, and threads that share a database have to notice each other's end. The holder of a shared directory hands it over when
 * its process has nothing left to do. An archive is completed then too, and is reached with the variables of the process.
 */
const edges = [
  'packages/runtime/src/addon-gate.ts',
  'packages/runtime/src/system-timers.ts',
  'packages/runtime/src/real-timers.ts',
  'packages/runtime/src/clock.ts',
  'packages/runtime/src/durable-files.ts',
  'packages/runtime/src/standard-log.ts',
  'packages/runtime/src/system-runtime.ts',
  'packages/flotilla/src/simulation/virtual-globals.ts',
  'packages/engine/src/shared-databases.ts',
  'packages/embedded/src/shared/shared-directory.ts',
  'packages/embedded/src/archived-directory.ts',
  'packages/embedded/src/local-archive.ts',
  'packages/embedded/src/machine-settling.ts',
  'packages/embedded/src/restore-directory.ts',
];

/** Seams: packages reach time, randomness and the process only through injected dependencies. */
export const seamsRule: Rule = {
  name: 'seams',
  check: (tree) =>
    tree.files
      .filter((file) => /^packages\/[^/]+\/src\/.*\.ts$/.test(file.path) && !edges.includes(file.path))
      .flatMap(({ path, text }) =>
        text.split('\n').flatMap((line, position): Violation[] => {
          if (/^\s*(\*|\/\/|\/\*)/.test(line)) return [];
          const hit = forbidden.find(([pattern]) => pattern.test(line));
          return hit === undefined ? [] : [{ path, line: position + 1, message: hit[1] }];
        }),
      ),
};
