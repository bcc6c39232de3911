import { type PartResult, partTitles, rateOf, type Sample, whole } from './report.ts';

/** Sizes in the picture's own units. */
const size = { width: 960, left: 110, right: 20, title: 44, row: 70, gap: 14 } as const;

/** The figures that are drawn, a row for each. */
const rows = [
  { style: 'rate', unit: 'calls/s', of: (sample: Sample) => rateOf([sample]) },
  { style: 'pause', unit: 'ms pause', of: (sample: Sample) => sample.pauseMs },
  { style: 'memory', unit: 'MiB', of: (sample: Sample) => sample.anonymousBytes / 2 ** 20 },
] as const;
const panelHeight = size.title + rows.length * (size.row + size.gap);

const styles =
  'text{font:11px sans-serif;fill:#333}.title{font-size:13px;font-weight:bold}.scale{text-anchor:end}.axis{stroke:#bbb}' +
  'polyline{fill:none;stroke-width:1.2}.rate{stroke:#1668b8}.pause{stroke:#c23b22}.memory{stroke:#2e7d32}';

/**
 * Rate, pauses and anonymous memory over time, as an SVG with a panel for each part. Pauses and memory have one scale in all panels.
 * The rate's scale is that of the part's writes, because reads are much faster; a rate above it is drawn at the top.
 */
export function drawParts(parts: readonly PartResult[]): string {
  const height = parts.length * panelHeight;
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${size.width} ${height}">
<style>${styles}</style>
<rect width="${size.width}" height="${height}" fill="#fff"/>
${parts.flatMap((part, position) => drawPanel(part, parts, position * panelHeight)).join('\n')}
</svg>
`;
}

function drawPanel({ name, phases }: PartResult, parts: readonly PartResult[], top: number): string[] {
  const samples = phases.flatMap((phase) => phase.samples);
  const totalMs = Math.max(
    1,
    phases.reduce((sum, phase) => sum + phase.elapsedMs, 0),
  );
  const x = (ms: number): string => (size.left + (ms * (size.width - size.left - size.right)) / totalMs).toFixed(1);
  const title = phases.map(
    (phase) => `${phase.name} ${whole(rateOf(phase.samples))}/s for ${whole(phase.elapsedMs / 1_000)} s`,
  );
  const drawn = [
    `<text x="${size.left}" y="${top + 28}" class="title">${partTitles[name]}: ${title.join(', ')}</text>`,
  ];
  let phaseAtMs = 0;
  for (const { elapsedMs } of phases) {
    drawn.push(`<path d="M${x(phaseAtMs)} ${top + size.title}V${top + panelHeight - size.gap}" class="axis"/>`);
    phaseAtMs += elapsedMs;
  }
  for (const [position, { of, style, unit }] of rows.entries()) {
    const scaled =
      style === 'rate' ? phases.filter((phase) => phase.name !== 'read') : parts.flatMap((part) => part.phases);
    const most = scaled.flatMap((phase) => phase.samples).reduce((peak, sample) => Math.max(peak, of(sample)), 1);
    const floor = top + size.title + position * (size.row + size.gap) + size.row;
    let atMs = 0;
    const points = samples.map((sample) => {
      atMs += sample.ms;
      return `${x(atMs)},${(floor - Math.min(1, of(sample) / most) * size.row).toFixed(1)}`;
    });
    drawn.push(
      `<text x="${size.left - 6}" y="${floor - size.row + 8}" class="scale">${whole(most)} ${unit}</text>`,
      `<path d="M${size.left} ${floor}H${size.width - size.right}" class="axis"/>`,
      `<polyline points="${points.join(' ')}" class="${style}"/>`,
    );
  }
  return drawn;
}
