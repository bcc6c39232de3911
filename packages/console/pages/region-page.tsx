import type { Heat } from '../src/api/regions.ts';
import { ConnectionNotice } from './connection-notice.tsx';
import { HeatChart } from './heat-chart.tsx';
import { mergeHeat } from './heat-table.ts';
import { useLive } from './live.ts';
import type { PageProps } from './page.ts';
import { RegionDetailCard } from './region-detail.tsx';
import { RegionMatrix } from './region-matrix.tsx';
import { mergeRegions, type RegionTable } from './region-table.ts';

interface Topics {
  readonly regions: RegionTable;
  readonly heat: Heat;
}

/** Where the regions are, and which of them are busy. */
export function RegionPage({ rest }: PageProps) {
  const live = useLive<Topics>(['regions', 'heat'], { regions: mergeRegions, heat: mergeHeat });
  const { regions, heat } = live.values;
  const chosen = Number(rest) || undefined;
  return (
    <>
      <ConnectionNotice live={live} />
      {chosen !== undefined && <RegionDetailCard key={chosen} regionId={chosen} />}
      {heat !== undefined && <HeatChart heat={heat} />}
      {regions === undefined ? (
        <p class="soft">Asking the cluster …</p>
      ) : (
        <RegionMatrix regions={regions} chosen={chosen} />
      )}
    </>
  );
}
