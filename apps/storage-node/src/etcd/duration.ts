const unitMs: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 3.6e6 };
const part = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/g;

/** The milliseconds of a duration as Go writes it, such as `1m30s`; `undefined` for any other text. */
export function durationMsOf(text: string): number | undefined {
  if (text === '0') return 0;
  if (text === '' || text.replace(part, '') !== '') return undefined;
  return [...text.matchAll(part)].reduce((sum, [, count, unit = '']) => sum + Number(count) * (unitMs[unit] ?? 0), 0);
}
