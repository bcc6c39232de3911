import type { Rule, Violation } from './tree.ts';

const timeModule = 'packages/protocol/src/timestamp-time.ts';

const forbidden: readonly (readonly [RegExp, string])[] = [
  [/\bphysicalOf\b|\.physical\b|[{,] physical(?:,| \}|: \w+ \} =)/, "reads a timestamp's milliseconds"],
  [/\btimestampOf\(/, 'makes a timestamp of milliseconds'],
  [/(?:<<|>>) *18n\b|\b2n? \*\* 18n\b/, 'shifts a timestamp'],
  [/(?:new Date|formatTime)\((?:physicalPartOf\(|\w*(?:[pP]hysicalMs|[tT]ick)\))/, 'shows a physical part as a time'],
  [
    /\bphysicalPartOf\(.*\bwallMs\b|\bwallMs\b.*\bphysicalPartOf\(|TimestampOf\(.*\bwallMs\b/,
    'compares a physical part with a clock',
  ],
];

/** Beside the module itself: what gives timestamps out, and the suite that checks it. */
const owners = [
  timeModule,
  'packages/scheduler/src/timestamp-oracle.ts',
  'packages/scheduler-client/src/mock/mock-scheduler.ts',
];

/** The timestamps of discovery are another thing with the same name. Generated code only carries the fields. */
const foreign = /^packages\/(?:discovery|protocol\/src\/generated)\//;

/** Timestamps: they order and clocks tell the time, so one module turns a timestamp into a time and back. */
export const timestampsRule: Rule = {
  name: 'timestamps',
  check: (tree) =>
    tree.files
      .filter(({ path }) => /^(?:packages|apps)\/[^/]+\/(?:src|pages)\/.*\.tsx?$/.test(path))
      .filter(({ path }) => !owners.includes(path) && !foreign.test(path) && !path.endsWith('/index.ts'))
      .flatMap(({ path, text }) =>
        text.split('\n').flatMap((line, position): Violation[] => {
          if (/^\s*(\*|\/\/|\/\*)/.test(line)) return [];
          const hit = forbidden.find(([pattern]) => pattern.test(line));
          return hit === undefined ? [] : [{ path, line: position + 1, message: `${hit[1]}; use ${timeModule}` }];
        }),
      ),
};
