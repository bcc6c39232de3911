import { useEffect, useRef, useState } from 'preact/hooks';
import type { Heat, HeatRow } from '../src/api/regions.ts';
import { go } from './address.ts';
import { useDarkness } from './darkness.ts';
import { labelledRows, presentRateOf } from './heat-labels.ts';
import { clock, counted, rate, zone } from './quantity.ts';
import { type RegionView, useRegionView } from './region-view.ts';

type Kind = RegionView['measure'];

/** Colours from cold to hot, as red, green and blue. */
const ramps = {
  light: [
    [255, 255, 255],
    [254, 224, 160],
    [248, 150, 70],
    [205, 50, 40],
    [90, 10, 60],
  ],
  dark: [
    [23, 27, 33],
    [64, 28, 98],
    [160, 42, 100],
    [236, 105, 40],
    [252, 232, 130],
  ],
} as const;

interface Place {
  readonly column: number;
  readonly row: number;
}

/** How busy each part of the key space was: time goes to the right, keys go down. */
export function HeatChart({ heat }: { readonly heat: Heat }) {
  const { view, setView, linkToRegion } = useRegionView();
  const kind = view.measure;
  const [place, setPlace] = useState<Place | undefined>(undefined);
  const canvas = useRef<HTMLCanvasElement>(null);
  const isDark = useDarkness();
  const { atMs, rows } = heat;
  useEffect(() => {
    if (canvas.current !== null) draw(canvas.current, heat, kind, isDark ? 'dark' : 'light');
  }, [heat, kind, isDark]);
  const shown = place === undefined ? undefined : rows[Math.min(place.row, rows.length - 1)];
  const open = (): void => {
    if (shown !== undefined) go(linkToRegion(shown.regionId));
  };
  const most = mostOf(rows, kind);
  return (
    <section aria-labelledby="heat-title">
      <h2 id="heat-title">Busy keys</h2>
      <div class="controls">
        <fieldset class="switch">
          <legend class="hidden-text">What to show</legend>
          {(['writes', 'reads'] as const).map((each) => (
            <label key={each}>
              <input type="radio" name="heat" checked={kind === each} onChange={() => setView({ measure: each })} />
              {each}
            </label>
          ))}
        </fieldset>
        <span class="soft" role="status">
          {shown === undefined || place === undefined ? (
            `The hottest: ${hottestText(rows, kind)}`
          ) : (
            <PlaceText
              row={shown}
              href={linkToRegion(shown.regionId)}
              atMs={atMs[place.column] ?? 0}
              perSecond={shown[kind][place.column] ?? 0}
            />
          )}
        </span>
        <span class="soft ramp">
          {rate(0)}
          <span class="colours" style={{ background: gradientOf(isDark ? 'dark' : 'light') }} />
          {rate(most)} records {kind === 'writes' ? 'written' : 'read'}
        </span>
      </div>
      <div class="heat">
        <canvas
          ref={canvas}
          tabIndex={0}
          role="img"
          aria-label={`Heat map of ${kind} over keys and time. Arrow keys move, Enter opens the region.`}
          onPointerMove={(event) => isTouch(event) || setPlace(placeAt(event, heat))}
          onPointerLeave={(event) => isTouch(event) || setPlace(undefined)}
          onClick={(event) => {
            // A finger cannot point before it touches: it is told what is there, with a link.
            if (isTouch(event)) setPlace(placeAt(event, heat));
            else open();
          }}
          onKeyDown={(event) => {
            if (event.key === 'Enter') open();
            const next = moved(place, event.key, heat);
            if (next === undefined) return;
            event.preventDefault();
            setPlace(next);
          }}
        />
        <KeyAxis rows={rows} kind={kind} />
        {place !== undefined && (
          <span
            class="crosshair"
            aria-hidden="true"
            style={{
              left: `${(100 * place.column) / atMs.length}%`,
              top: `${(100 * place.row) / rows.length}%`,
              width: `${100 / atMs.length}%`,
              height: `${100 / rows.length}%`,
            }}
          />
        )}
      </div>
      <p class="soft scale">
        <span>{clock(atMs[0] ?? 0).slice(0, 5)}</span>
        <span>{zone}</span>
        <span>{clock(atMs.at(-1) ?? 0).slice(0, 5)}</span>
      </p>
    </section>
  );
}

/** Names the keys of the hottest rows, and of others where there is room. Screen readers get the same names by the arrow keys. */
function KeyAxis({ rows, kind }: { readonly rows: readonly HeatRow[]; readonly kind: Kind }) {
  return (
    <div class="key-axis" aria-hidden="true">
      {labelledRows(rows.map((row) => row[kind])).map(({ isHot, row }) => (
        <span
          key={row}
          class={isHot ? 'hot' : undefined}
          title={rows[row]?.keys}
          style={{ top: `${(100 * (row + 0.5)) / rows.length}%` }}
        >
          {rows[row]?.keys}
        </span>
      ))}
    </div>
  );
}

function hottestText(rows: readonly HeatRow[], kind: Kind): string {
  const latest = (row: HeatRow): number => presentRateOf(row[kind]);
  const [hottest] = [...rows].sort((a, b) => latest(b) - latest(a));
  return hottest === undefined || latest(hottest) === 0 ? 'nothing' : `${hottest.keys}, ${rate(latest(hottest))}`;
}

interface PlaceTextProps {
  readonly row: HeatRow;
  readonly href: string;
  readonly atMs: number;
  readonly perSecond: number;
}

function PlaceText({ row: { keys, regionId, regionCount }, href, atMs, perSecond }: PlaceTextProps) {
  const regions = regionCount === 1 ? `region ${regionId}` : counted(regionCount, 'region');
  return (
    <>
      {clock(atMs).slice(0, 5)}, {keys} (<a href={href}>{regions}</a>): {rate(perSecond)}
    </>
  );
}

function isTouch(event: MouseEvent): boolean {
  return (event as PointerEvent).pointerType === 'touch';
}

function placeAt(event: MouseEvent, { atMs, rows }: Heat): Place {
  const { left, top, width, height } = (event.currentTarget as HTMLElement).getBoundingClientRect();
  const within = (share: number, count: number): number => Math.max(0, Math.min(count - 1, Math.floor(share * count)));
  return {
    column: within((event.clientX - left) / width, atMs.length),
    row: within((event.clientY - top) / height, rows.length),
  };
}

const steps: Readonly<Record<string, readonly [number, number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

function moved(place: Place | undefined, key: string, { atMs, rows }: Heat): Place | undefined {
  const step = steps[key];
  if (step === undefined) return undefined;
  const { column, row } = place ?? { column: atMs.length - 1, row: 0 };
  return {
    column: Math.max(0, Math.min(atMs.length - 1, column + step[0])),
    row: Math.max(0, Math.min(rows.length - 1, row + step[1])),
  };
}

/** One pixel for a minute of a row; the browser makes it as large as there is room. */
function draw(canvas: HTMLCanvasElement, { atMs, rows }: Heat, kind: Kind, theme: keyof typeof ramps): void {
  canvas.width = Math.max(1, atMs.length);
  canvas.height = Math.max(1, rows.length);
  const context = canvas.getContext('2d');
  if (context === null) return;
  const most = mostOf(rows, kind);
  const image = context.createImageData(canvas.width, canvas.height);
  for (const [y, row] of rows.entries()) {
    for (const [x, value] of row[kind].entries()) {
      image.data.set(colourOf(value, most, theme), 4 * (y * canvas.width + x));
    }
  }
  context.putImageData(image, 0, 0);
}

/** The rate that gets the hottest colour. */
function mostOf(rows: readonly HeatRow[], kind: Kind): number {
  return Math.max(1, ...rows.map((row) => Math.max(...row[kind])));
}

function gradientOf(theme: keyof typeof ramps): string {
  return `linear-gradient(to right, ${ramps[theme].map((colour) => `rgb(${colour.join(' ')})`).join(', ')})`;
}

/** Maps a rate to a colour by its square root: quiet ranges stay visible, while on a logarithmic scale a busy cluster is red all over. */
function colourOf(value: number, most: number, theme: keyof typeof ramps): [number, number, number, number] {
  const ramp = ramps[theme];
  const position = Math.sqrt(value / most) * (ramp.length - 1);
  const from = ramp[Math.min(ramp.length - 1, Math.floor(position))] ?? ramp[0];
  const to = ramp[Math.min(ramp.length - 1, Math.floor(position) + 1)] ?? from;
  const part = position % 1;
  const mix = (channel: 0 | 1 | 2): number => Math.round(from[channel] + (to[channel] - from[channel]) * part);
  return [mix(0), mix(1), mix(2), 255];
}
