import { table } from '../cluster/report.ts';
import { median } from '../cluster/statistics.ts';
import type { Program } from './options.ts';

/** What one member used in one round. */
export interface IdleMeasurement {
  readonly program: Program;
  readonly round: number;
  readonly member: string;
  /** CPU time of all threads, as a percentage of one core. */
  readonly cpuPercent: number;
  /** Resident memory at the start or the end of the measurement, whichever is more. */
  readonly residentBytes: number;
  /** The part of that memory which is no mapped file. Processes share mapped files, such as the program itself. */
  readonly anonymousBytes: number;
  readonly wakeUpsPerSecond: number;
}

/** The medians over the rounds of one figure. */
export interface IdleFigure {
  /** The mean of a cluster's members. */
  readonly mean: number;
  /** The member that uses most, which is usually the leader. */
  readonly most: number;
  /** The mean as a multiple of etcd's in the same round; `undefined` without etcd, and for etcd. */
  readonly ratio: number | undefined;
}

type FigureName = 'cpuPercent' | 'residentBytes' | 'anonymousBytes' | 'wakeUpsPerSecond';

/** One line of the result. */
export type IdleRow = { readonly program: Program } & Readonly<Record<FigureName, IdleFigure>>;

/** A row for each program, in the order of their first measurements. */
export function summarizeIdle(measurements: readonly IdleMeasurement[]): IdleRow[] {
  const rounds = [...new Set(measurements.map(({ round }) => round))];
  const programs = [...new Set(measurements.map(({ program }) => program))];
  const figureOf = (program: Program, name: FigureName): IdleFigure => {
    const valuesOf = (of: Program, round: number): number[] =>
      measurements.filter((one) => one.program === of && one.round === round).map((one) => one[name]);
    const meanOf = (of: Program, round: number): number =>
      valuesOf(of, round).reduce((mean, value, _, values) => mean + value / values.length, 0);
    const compared = program === 'etcd' ? [] : rounds.filter((round) => meanOf('etcd', round) > 0);
    const ratios = compared.map((round) => meanOf(program, round) / meanOf('etcd', round));
    return {
      mean: median(rounds.map((round) => meanOf(program, round))),
      most: median(rounds.map((round) => Math.max(...valuesOf(program, round)))),
      ratio: ratios.length === 0 ? undefined : median(ratios),
    };
  };
  return programs.map((program) => ({
    program,
    cpuPercent: figureOf(program, 'cpuPercent'),
    residentBytes: figureOf(program, 'residentBytes'),
    anonymousBytes: figureOf(program, 'anonymousBytes'),
    wakeUpsPerSecond: figureOf(program, 'wakeUpsPerSecond'),
  }));
}

/** The rows as text for people. */
export function renderIdle(rows: readonly IdleRow[]): string {
  const cellsOf = ({ mean, most, ratio }: IdleFigure, format: (value: number) => string): string[] => {
    return [format(mean), format(most), ratio?.toFixed(2) ?? ''];
  };
  const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(0);
  const compared = ['most', '× etcd'];
  const lines = table(['system', '% of a core', ...compared, 'RSS MB', ...compared, 'anonymous MB', 'wake-ups/s']);
  for (const { program, cpuPercent, residentBytes, anonymousBytes, wakeUpsPerSecond } of rows) {
    lines.push([
      program,
      ...cellsOf(cpuPercent, (percent) => percent.toFixed(2)),
      ...cellsOf(residentBytes, megabytes),
      megabytes(anonymousBytes.mean),
      wakeUpsPerSecond.mean.toFixed(0),
    ]);
  }
  return lines.toString();
}
