import { useEffect, useState } from 'preact/hooks';
import type { DataRegion } from '../src/api/data.ts';
import { read, toBase64 } from './byte-text.ts';
import { get } from './request.ts';

/** The id of the region that contains a key; `null` while that is unknown. The page cannot tell by itself, as it has only shortened bounds. */
export function useRegionOfKey(key: string): number | null {
  const [regionId, setRegionId] = useState<number | null>(null);
  useEffect(() => {
    setRegionId(null);
    if (key === '') return undefined;
    let isCurrent = true;
    get<DataRegion>('api/data/region', { key: toBase64(read(key, 'text')) }).then(
      (found) => isCurrent && setRegionId(found.regionId),
      () => {
        // The page already says that the node or the scheduler does not answer.
      },
    );
    return () => {
      isCurrent = false;
    };
  }, [key]);
  return regionId;
}
