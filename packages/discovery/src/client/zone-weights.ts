/** How callers of one zone spread their requests: a weight for each zone that they may call. */
export type ZoneSchedule = Readonly<Record<string, number>>;

/** The fields of an instance that its weight is computed from. */
export interface WeighedInstance {
  readonly zone: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/** Existing clients take this for an instance that names no weight, or none above 0. */
const standardWeight = 10n;
/** The precision of shares, in bits. */
const shareBits = 60n;

/**
 * The share of each instance, in the order given, of the requests that a caller in `zone` makes; they add up to 1.
 *
 * Instances are grouped by zone. With P the product of all zones' total weights, an instance of weight w in zone z has the
 * calibrated weight w × schedule(z) × P ÷ total(z), so that zones get requests as scheduled, however many instances they have.
 * Zones without instances do not count. Whole numbers of any length keep it exact, and nothing is written back.
 *
 * Without a schedule, or when there is nobody in the scheduled zones, the own zone is called by plain weights, else all zones.
 */
export function zoneShares(
  instances: readonly WeighedInstance[],
  zone: string,
  schedule: ZoneSchedule | undefined,
): number[] {
  const weights = instances.map(({ metadata }) => weightOf(metadata['weight']));
  const calibrated = calibrate(instances, weights, schedule ?? {});
  if (calibrated !== undefined) return sharesOf(calibrated);
  const isNear = instances.some((instance) => instance.zone === zone);
  return sharesOf(weights.map((weight, index) => (isNear && instances[index]?.zone !== zone ? 0n : weight)));
}

/** The calibrated weights; undefined when all of them would be zero. */
function calibrate(
  instances: readonly WeighedInstance[],
  weights: readonly bigint[],
  schedule: ZoneSchedule,
): bigint[] | undefined {
  const totals = new Map<string, bigint>();
  for (const [index, { zone }] of instances.entries()) {
    const wanted = Object.hasOwn(schedule, zone) ? (schedule[zone] as number) : 0;
    if (wanted > 0) totals.set(zone, (totals.get(zone) ?? 0n) + (weights[index] as bigint));
  }
  if (totals.size === 0) return undefined;
  const product = [...totals.values()].reduce((left, right) => left * right, 1n);
  return instances.map(({ zone }, index) => {
    const total = totals.get(zone);
    if (total === undefined) return 0n;
    // Scheduled weights may have fractions; a millionth is as fine as anybody schedules.
    const wanted = BigInt(Math.round((schedule[zone] as number) * 1_000_000));
    return ((weights[index] as bigint) * wanted * product) / total;
  });
}

function sharesOf(weights: readonly bigint[]): number[] {
  const sum = weights.reduce((left, right) => left + right, 0n);
  return weights.map((weight) => (sum === 0n ? 0 : Number((weight << shareBits) / sum) / 2 ** Number(shareBits)));
}

function weightOf(text: string | undefined): bigint {
  const weight = /^\d{1,30}$/.test(text ?? '') ? BigInt(text as string) : 0n;
  return weight > 0n ? weight : standardWeight;
}
