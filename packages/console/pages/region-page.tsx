import type { Heat } from '../src/api/regions.ts';
import { HeatChart } from './heat-chart.tsx';
import { mergeHeat } from './heat-table.ts';
import { useLive } from './live.ts';
import type { PageProps } from './page.ts';
import { RegionDetailCard } from './region-detail.tsx';
import { RegionMatrix } from './region-matrix.tsx';
import { mergeRegions, type RegionTable } from './region-table.ts';
import { View } from './view.tsx';

interface Topics {
  readonly regions: RegionTable;
  readonly heat: Heat;
}

/** Where the regions are, and which of them are busy. */
export function RegionPage({ rest }: PageProps) {
  const live = useLive<Topics>(['regions', 'heat'], { regions: mergeRegions, heat: mergeHeat });
  const chosen = /^[1-9]\d{0,14}$/.test(rest) ? Number(rest) : undefined;
  return (
    <>
      {chosen !== undefined && <RegionDetailCard key={chosen} regionId={chosen} />}
      <View reading={live} what="the regions">
        {({ heat, regions }) => (
          <>
            {heat !== undefined && <HeatChart heat={heat} />}
            {regions !== undefined && <RegionMatrix regions={regions} chosen={chosen} />}
          </>
        )}
      </View>
    </>
  );
}
