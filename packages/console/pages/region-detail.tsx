import type { ConsiderationView, RegionDetail } from '../src/api/regions.ts';
import { useCardFocus } from './card-focus.ts';
import { useLive } from './live.ts';
import { bytes, rate, whole } from './quantity.ts';
import { useRegionView } from './region-view.ts';
import { View } from './view.tsx';

/** One region: its replicas, and why they are where they are. */
export function RegionDetailCard({ regionId }: { readonly regionId: number }) {
  const topic = `region:${regionId}` as const;
  const reading = useLive<Record<typeof topic, RegionDetail>>([topic]).of(topic);
  const { linkToRegion } = useRegionView();
  const card = useCardFocus();
  return (
    <section ref={card} tabIndex={-1} class="card" aria-labelledby="region-title">
      <header>
        <h2 id="region-title">Region {regionId}</h2>
        <a href={linkToRegion()}>Close</a>
      </header>
      <View reading={reading} what="this region">
        {(detail) => <RegionFacts detail={detail} />}
      </View>
    </section>
  );
}

function RegionFacts({ detail }: { readonly detail: RegionDetail }) {
  const { row, considerations, history } = detail;
  const replicas = Object.entries(row.replicas).map(([store, state]) => `store ${store} (${state})`);
  return (
    <>
      <dl class="facts">
        <dt>Keys</dt>
        <dd>
          {row.keys}, about {whole(detail.keyCount)} of them (an estimate, with old versions)
        </dd>
        <dt>Replicas</dt>
        <dd>{replicas.join(', ')}</dd>
        <dt>Size</dt>
        <dd>{row.bytes === 0 ? 'not measured yet' : bytes(row.bytes)}</dd>
        <dt>Traffic</dt>
        <dd>
          records written: {rate(row.writesPerSecond)}, records read: {rate(row.readsPerSecond)}
        </dd>
        <dt>Epoch</dt>
        <dd>
          version {detail.version}, membership version {detail.memberVersion}, term {detail.term}
        </dd>
        {row.work !== '' && (
          <>
            <dt>Under way</dt>
            <dd>{row.work}</dd>
          </>
        )}
      </dl>
      <h3>Why it is where it is</h3>
      {history.map((line) => (
        <p key={line}>Last: {line}</p>
      ))}
      <ul class="considerations">
        {considerations.filter(hasSomethingToSay).map((consideration) => (
          <ConsiderationItem key={consideration.by} consideration={consideration} />
        ))}
      </ul>
    </>
  );
}

function hasSomethingToSay({ decision, notes }: ConsiderationView): boolean {
  return decision !== '' || notes.length > 0;
}

function ConsiderationItem({ consideration: { by, decision, notes } }: { readonly consideration: ConsiderationView }) {
  return (
    <li>
      <strong>{by}</strong>
      {decision !== '' && <span> would now do: {decision}</span>}
      <ul>
        {notes.map((note) => (
          <li key={note}>{note}</li>
        ))}
      </ul>
    </li>
  );
}
