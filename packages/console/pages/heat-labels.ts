/** So many labels fit beside the heat map without touching. */
const mostLabels = 16;

/** The rate of a row now. The last minute has only begun, so the one before it counts too. */
export function presentRateOf(rates: readonly number[]): number {
  return Math.max(0, ...rates.slice(-2));
}

/** Chooses the rows that get a label: the hottest now, the hottest at any time, and then those that still have room. */
export function labelledRows(
  rates: readonly (readonly number[])[],
): { readonly row: number; readonly isHot: boolean }[] {
  const hottestBy = (rateOf: (rates: readonly number[]) => number): number[] => {
    const all = rates.map(rateOf);
    const most = Math.max(0, ...all);
    return most === 0 ? [] : [all.indexOf(most)];
  };
  const hot = [...hottestBy(presentRateOf), ...hottestBy((row) => Math.max(0, ...row))];
  const distance = Math.ceil(rates.length / mostLabels);
  const chosen: number[] = [];
  for (const row of [...hot, ...rates.keys()]) {
    if (chosen.every((other) => Math.abs(other - row) >= distance)) chosen.push(row);
  }
  return chosen.map((row) => ({ row, isHot: hot.includes(row) }));
}
