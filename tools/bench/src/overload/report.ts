import { whole } from '../cluster/report.ts';
import { median } from '../cluster/statistics.ts';
import { type OverloadSystemName, systemTitles } from './options.ts';
import type { Flood, Work } from './systems.ts';

/** One flood, with the capacity that was measured beside it. */
export interface Trial {
  readonly name: OverloadSystemName;
  readonly factor: number;
  readonly capacity: Work;
  readonly flood: Flood;
}

/** The median of some figure of trials. */
type Medians = (of: (trial: Trial) => number) => number;

const colours = { flotilla: '#1668b8', 'flotilla-etcd': '#7fb2e5', etcd: '#c23b22', postgres: '#2e7d32' } as const;
const plot = { left: 60, top: 20, width: 480, height: 300, legendLeft: 560, mostDone: 1.5 } as const;

function bySystem(trials: readonly Trial[]): [OverloadSystemName, { factor: number; medianOf: Medians }[]][] {
  return [...new Set(trials.map(({ name }) => name))].map((name) => [
    name,
    [...new Set(trials.map(({ factor }) => factor))].map((factor) => {
      const own = trials.filter((trial) => trial.name === name && trial.factor === factor);
      return { factor, medianOf: (of) => median(own.map(of)) };
    }),
  ]);
}

/** The table of the README: medians of the rounds. */
export function reportTrials(trials: readonly Trial[]): string[] {
  const head = [
    'system',
    'load',
    'offered/s',
    'done/s',
    'work for a CPU second',
    'median, ms',
    'refused',
    'unknown',
    'recovery, s',
  ];
  const rows = bySystem(trials).flatMap(([name, loads]) =>
    loads.map(({ factor, medianOf }) => [
      systemTitles[name],
      `${factor}×`,
      ...(['offeredRate', 'rate'] as const).map((field) => whole(medianOf(({ flood }) => flood[field]))),
      medianOf(({ capacity, flood }) => flood.perCpu / capacity.perCpu).toFixed(2),
      ...(['medianMs', 'refused', 'unknown'] as const).map((field) => whole(medianOf(({ flood }) => flood[field]))),
      medianOf(({ flood }) => flood.recoverySeconds).toFixed(1),
    ]),
  );
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`);
}

/** The work done against the work offered, both as multiples of each system's capacity, as an SVG. */
export function drawTrials(trials: readonly Trial[]): string {
  const { height, left, legendLeft, mostDone, top, width } = plot;
  const mostOffered = Math.ceil(Math.max(2, ...trials.map(({ factor }) => factor)));
  const x = (offered: number): string => (left + (width * offered) / mostOffered).toFixed(1);
  const y = (done: number): string => (top + height * (1 - Math.min(done, mostDone) / mostDone)).toFixed(1);
  const step = Math.ceil(mostOffered / 10);
  const marks = Array.from({ length: Math.floor(mostOffered / step) + 1 }, (_, at) => at * step);
  const lines = bySystem(trials).flatMap(([name, loads], at) => {
    const points = loads.map(({ medianOf }) => {
      const offered = medianOf(({ capacity, flood }) => flood.offeredRate / capacity.rate);
      return `${x(offered)},${y(medianOf(({ capacity, flood }) => flood.rate / capacity.rate))}`;
    });
    const capacity = whole(median(trials.filter((trial) => trial.name === name).map((trial) => trial.capacity.rate)));
    return [
      `<polyline points="${x(0)},${y(0)} ${points.join(' ')}" stroke="${colours[name]}"/>`,
      `<text x="${legendLeft}" y="${top + 40 + 22 * at}" style="fill:${colours[name]}">${systemTitles[name]}: ${capacity} puts/s</text>`,
    ];
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 820 370">
<title>The work done against the work offered</title>
<style>text{font:13px sans-serif;fill:#333}.middle{text-anchor:middle}.end{text-anchor:end}polyline,path{fill:none}polyline{stroke-width:2}path{stroke:#bbb}</style>
<rect width="820" height="370" fill="#fff"/>
<path d="M${x(0)} ${top}V${y(0)}H${x(mostOffered)}"/>
<path d="M${x(0)} ${y(0)}L${x(1)} ${y(1)}H${x(mostOffered)}" stroke-dasharray="4 4"/>
${marks.map((mark) => `<text x="${x(mark)}" y="${top + height + 18}" class="middle">${mark}</text>`).join('\n')}
${[0.5, 1, 1.5].map((mark) => `<text x="${left - 8}" y="${y(mark)}" dy="4" class="end">${mark}</text>`).join('\n')}
<text x="${x(mostOffered / 2)}" y="${top + height + 40}" class="middle">work offered, in multiples of the capacity</text>
<text transform="translate(18 ${top + height / 2}) rotate(-90)" class="middle">work done, in multiples of the capacity</text>
<text x="${legendLeft}" y="${top + 18}">The capacity of each system</text>
${lines.join('\n')}
</svg>
`;
}
