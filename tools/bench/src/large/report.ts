import type { PartName } from './options.ts';
import { type PhasePlan, type PhaseProgress, valueBytes } from './phase.ts';

/** About a second of a phase. */
export interface Sample {
  readonly ms: number;
  /** Calls that succeeded. */
  readonly calls: number;
  readonly pauseMs: number;
  /** Of the process with the most, among those that hold data; 0 where the system does not tell. */
  readonly anonymousBytes: number;
}

/** A phase that has ended. */
export interface PhaseResult extends Omit<PhaseProgress, 'pauseMs' | 'isDone'> {
  readonly name: PhasePlan['name'];
  readonly samples: readonly Sample[];
  /** Bytes that the processes with the data wrote to the disk. */
  readonly writtenBytes: number;
}

/** All that was measured of one system. */
export interface PartResult {
  readonly name: PartName;
  readonly wantedKeys: number;
  readonly phases: readonly [load: PhaseResult, ...PhaseResult[]];
  /** From the end of a killed process until a new one serves. */
  readonly restartMs: number;
}

/** The parts' names for people. */
export const partTitles: Readonly<Record<PartName, string>> = {
  open: 'open()',
  cluster: 'three nodes',
  level: 'classic-level',
  baseline: "the baseline's open()",
};

const mib = 1024 * 1024;
const wanted = { pauseMs: 500, anonymousBytes: 600 * mib, growth: 0.15, restartMs: 5_000 } as const;

/** A number, rounded and with separators. */
export function whole(value: number): string {
  return Math.round(value).toLocaleString('en');
}

/** Successful calls a second. */
export function rateOf(samples: readonly Sample[]): number {
  const ms = samples.reduce((sum, sample) => sum + sample.ms, 0);
  return ms > 0 ? (samples.reduce((sum, sample) => sum + sample.calls, 0) * 1_000) / ms : 0;
}

/** The highest value of a figure; 0 for no samples. */
export function peakOf(samples: readonly Sample[], figure: 'pauseMs' | 'anonymousBytes'): number {
  return samples.reduce((peak, sample) => Math.max(peak, sample[figure]), 0);
}

/** Tells how far a phase has come, and how its latest samples were. */
export function progressLine(plan: PhasePlan, progress: PhaseProgress, latest: readonly Sample[]): string {
  const done =
    plan.name === 'load'
      ? `${gib(progress.succeeded * valueBytes)} of ${gib(plan.keys * valueBytes)} GiB`
      : `${whole(progress.elapsedMs / 1_000)} of ${whole(plan.limitMs / 1_000)} s`;
  return `${plan.name}: ${done}, ${summaryOf(latest)}, ${whole(progress.failed)} failed`;
}

/** The figures of a part: a line for each phase, and one for the restart. */
export function partLines({ name, phases, restartMs }: PartResult): string[] {
  const lines = phases.map(
    (phase) =>
      `${phase.name}: ${whole(phase.succeeded)} calls in ${whole(phase.elapsedMs / 1_000)} s, ${summaryOf(phase.samples)}, ` +
      `slowest call ${whole(phase.slowestCallMs)} ms, ${gib(phase.writtenBytes)} GiB written, ${whole(phase.failed)} failed` +
      (phase.firstError === undefined ? '' : ` (first: ${JSON.stringify(phase.firstError)})`),
  );
  return [...lines, `restart after a kill: ${whole(restartMs)} ms`].map((line) => `${partTitles[name]}, ${line}`);
}

/** States each wanted figure of `open()` and of the cluster as met, missed or not measured. */
export function verdictLines(parts: readonly PartResult[]): string[] {
  return parts
    .filter(({ name }) => name === 'open' || name === 'cluster')
    .flatMap((part) => {
      const all = [...verdictsOf(part), ...(part.name === 'open' ? [rateVerdict(part, parts)] : [])];
      return all.map(([isMet, text]) => {
        const word = isMet === undefined ? 'not measured' : isMet ? 'met' : 'MISSED';
        return `${word.padEnd(12)}  ${partTitles[part.name]}: ${text}`;
      });
    });
}

type Verdict = readonly [isMet: boolean | undefined, text: string];

function verdictsOf({ phases, restartMs, wantedKeys }: PartResult): Verdict[] {
  const [load] = phases;
  const samples = phases.flatMap((phase) => phase.samples);
  const failed = phases.reduce((sum, phase) => sum + phase.failed, 0);
  const pauseMs = peakOf(samples, 'pauseMs');
  const memory = peakOf(samples, 'anonymousBytes');
  const lastThird = Math.floor((load.samples.length * 2) / 3);
  const early = peakOf(load.samples.slice(0, lastThird), 'anonymousBytes');
  const late = peakOf(load.samples.slice(lastThird), 'anonymousBytes');
  return [
    [
      load.succeeded === wantedKeys,
      `${gib(wantedKeys * valueBytes)} GiB are loaded (${gib(load.succeeded * valueBytes)})`,
    ],
    [failed === 0, `no failed call (${whole(failed)})`],
    [pauseMs <= wanted.pauseMs, `no pause above ${wanted.pauseMs} ms (${whole(pauseMs)})`],
    [
      memory > 0 ? memory < wanted.anonymousBytes : undefined,
      `anonymous memory below ${wanted.anonymousBytes / mib} MiB a process (${whole(memory / mib)})`,
    ],
    [
      early > 0 ? late <= early * (1 + wanted.growth) : undefined,
      `memory is flat: its peak in the load's last third is at most ${whole(wanted.growth * 100)} % above the earlier one ` +
        `(${whole(late / mib)} after ${whole(early / mib)} MiB)`,
    ],
    [
      restartMs < wanted.restartMs,
      `a restart in under ${wanted.restartMs / 1_000} s (${(restartMs / 1_000).toFixed(1)})`,
    ],
  ];
}

/** A load slows down as it goes, so only the part that both have loaded is compared. */
function rateVerdict(open: PartResult, parts: readonly PartResult[]): Verdict {
  const text = "an average rate of the load no lower than the baseline's";
  const baseline = parts.find(({ name }) => name === 'baseline');
  if (baseline === undefined) return [undefined, `${text} (needs --baseline)`];
  const calls = Math.min(open.phases[0].succeeded, baseline.phases[0].succeeded);
  const [own, other] = [rateUntil(open.phases[0], calls), rateUntil(baseline.phases[0], calls)];
  return [own >= other, `${text} (${whole(own)} against ${whole(other)}/s, over ${gib(calls * valueBytes)} GiB)`];
}

function rateUntil({ samples }: PhaseResult, calls: number): number {
  let done = 0;
  const last = samples.findIndex((sample) => {
    done += sample.calls;
    return done >= calls;
  });
  return rateOf(samples.slice(0, last + 1));
}

function summaryOf(samples: readonly Sample[]): string {
  const memory = peakOf(samples, 'anonymousBytes');
  const pause = `longest pause ${whole(peakOf(samples, 'pauseMs'))} ms`;
  return `${whole(rateOf(samples))}/s, ${pause}${memory > 0 ? `, ${whole(memory / mib)} MiB` : ''}`;
}

function gib(bytes: number): string {
  return (bytes / 2 ** 30).toFixed(2);
}
