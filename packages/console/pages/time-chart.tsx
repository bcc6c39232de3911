import 'uplot/dist/uPlot.min.css';
import { useEffect, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import { useDarkness } from './darkness.ts';
import { clock, zone } from './quantity.ts';

/** A line of a chart. */
export interface ChartLine {
  readonly name: string;
  /** The custom property of the style sheet that has its colour. */
  readonly colour: string;
  readonly values: readonly (number | null)[];
}

/** The properties of a chart. */
export interface TimeChartProps {
  readonly title: string;
  readonly atMs: readonly number[];
  readonly lines: readonly ChartLine[];
  /** A value with its unit. */
  readonly format: (value: number) => string;
}

const height = 150;

/**
 * A line chart over time. Its legend gives the values under the pointer, or else the newest ones, as text that a screen reader can read.
 */
export function TimeChart({ title, atMs, lines, format }: TimeChartProps) {
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  const isDark = useDarkness();
  const [pointed, setPointed] = useState<number | null>(null);
  const names = lines.map(({ name }) => name).join();
  useEffect(() => {
    const element = frame.current;
    if (element === null) return undefined;
    const made = new UPlot(optionsOf(element, { lines, format, onPoint: setPointed }), dataOf(atMs, lines), element);
    plot.current = made;
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
      plot.current = undefined;
    };
  }, [names, isDark]);
  useEffect(() => plot.current?.setData(dataOf(atMs, lines)), [atMs, lines]);
  return (
    <figure class="chart">
      <figcaption>
        <h3>
          {title}
          {pointed !== null && <span class="soft"> at {clock(atMs[pointed] ?? 0)}</span>}
        </h3>
        <ul class="legend">
          {lines.map(({ name, colour, values }) => (
            <li key={name} class={colour}>
              {name} <b>{valueText(values.at(pointed ?? -1), format)}</b>
            </li>
          ))}
        </ul>
      </figcaption>
      <div ref={frame} aria-hidden="true" />
    </figure>
  );
}

function valueText(value: number | null | undefined, format: (value: number) => string): string {
  return value === null || value === undefined ? '–' : format(value);
}

function dataOf(atMs: readonly number[], lines: readonly ChartLine[]): UPlot.AlignedData {
  return [atMs.map((ms) => ms / 1_000), ...lines.map(({ values }) => values)] as unknown as UPlot.AlignedData;
}

interface Drawing extends Pick<TimeChartProps, 'lines' | 'format'> {
  /** Called with the index of the point under the pointer; `null` when the pointer has left. */
  readonly onPoint: (index: number | null) => void;
}

function optionsOf(element: HTMLElement, { lines, format, onPoint }: Drawing): UPlot.Options {
  const styles = getComputedStyle(element);
  const colourOf = (name: string): string => styles.getPropertyValue(`--${name}`);
  const axis = { stroke: colourOf('soft'), grid: { stroke: colourOf('line'), width: 1 }, ticks: { show: false } };
  return {
    width: element.clientWidth,
    height,
    legend: { show: false },
    cursor: { y: false },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    scales: { y: { range: (_plot, _low, high) => [0, Math.max(high * 1.1, 0.001)] } },
    axes: [
      {
        ...axis,
        size: 26,
        space: 70,
        incrs: [60, 120, 300, 600, 900, 1_800],
        values: (_plot, ticks) => ticks.map((seconds) => clock(seconds * 1_000).slice(0, 5)),
      },
      { ...axis, size: 64, space: 34, values: (_plot, ticks) => ticks.map(format) },
    ],
    series: [
      { label: zone },
      ...lines.map(({ name, colour }) => ({
        label: name,
        stroke: colourOf(colour),
        width: 1.5,
        points: { show: false, size: 4, fill: colourOf(colour), filter: lonePoints },
        spanGaps: false,
      })),
    ],
  };
}

/** The points between two gaps, which a line does not show. */
function lonePoints({ data }: UPlot, series: number): number[] {
  const values = Array.from(data[series] ?? [], (value) => value ?? null);
  const isGap = (at: number): boolean => (values[at] ?? null) === null;
  return [...values.keys()].filter((at) => !isGap(at) && isGap(at - 1) && isGap(at + 1));
}
