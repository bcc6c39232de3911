import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type {
  ConfigEntryView,
  Coordination,
  LeaseView,
  LineView,
  PlaceView,
  ServiceView,
} from '../src/api/coordination.ts';
import { Column } from './column.tsx';
import { ConfigHistoryCard } from './config-history.tsx';
import { ConnectionNotice } from './connection-notice.tsx';
import { useLive } from './live.ts';
import type { PageProps } from './page.ts';
import { counted, moment, span, whole } from './quantity.ts';

/** The page of locks, services, configuration and their leases. */
export function CoordinationPage({ rest: chosen }: PageProps) {
  const live = useLive<{ readonly coordination: Coordination }>(['coordination']);
  const { coordination } = live.values;
  return (
    <>
      <ConnectionNotice live={live} />
      {coordination === undefined ? (
        <p class="soft">Asking the cluster …</p>
      ) : (
        <>
          <Lines title="Locks" lines={coordination.lines.filter(({ kind }) => kind !== 'election')} holder="Held by" />
          <Lines
            title="Elections"
            lines={coordination.lines.filter(({ kind }) => kind === 'election')}
            holder="Led by"
          />
          <Services services={coordination.services} count={coordination.serviceCount} />
          <ConfigEntries entries={coordination.config} count={coordination.configCount} chosen={chosen} />
          <Leases leases={coordination.leases} count={coordination.leaseCount} />
        </>
      )}
    </>
  );
}

interface PartProps {
  readonly title: string;
  readonly count: number;
  /** How many of them are listed, where that may be fewer. */
  readonly listed?: number;
  readonly children: ComponentChildren;
}

function Part({ title, count, listed = count, children }: PartProps) {
  const id = `${title.toLowerCase()}-title`;
  return (
    <section aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {count === 0 ? <p class="soft">None.</p> : <div class="scroll">{children}</div>}
      {listed < count && (
        <p class="soft">
          Only the first {whole(listed)} of {whole(count)} are listed here.
        </p>
      )}
    </section>
  );
}

interface LinesProps {
  readonly title: string;
  readonly holder: string;
  readonly lines: readonly LineView[];
}

function Lines({ title, holder, lines }: LinesProps) {
  return (
    <Part title={title} count={lines.length}>
      <table>
        <thead>
          <tr>
            <Column title="Name" />
            <Column title={holder} />
            <Column title="Waiting" />
          </tr>
        </thead>
        <tbody>
          {lines.map(({ name, kind, holders, waiting }) => (
            <tr key={`${kind} ${name}`}>
              <th scope="row">
                {name}
                {kind === 'semaphore' && <span class="address">semaphore</span>}
              </th>
              <td>
                <Places places={holders} isHolding />
              </td>
              <td>{waiting.length === 0 ? '–' : <Places places={waiting} isHolding={false} />}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Part>
  );
}

const shownPlaces = 5;

function Places({ places, isHolding }: { readonly places: readonly PlaceView[]; readonly isHolding: boolean }) {
  return (
    <ul class="places">
      {places.slice(0, shownPlaces).map(({ owner, isShared, token, sinceMs }) => (
        <li key={token}>
          {owner || 'somebody without a name'}
          {isShared && ' (shared)'}
          <span class="address">
            {sinceMs !== null && ageText(span(Date.now() - sinceMs), isHolding)}token {token}
          </span>
        </li>
      ))}
      {places.length > shownPlaces && <li class="soft">and {counted(places.length - shownPlaces, 'other')}</li>}
    </ul>
  );
}

/** Only the time of the request is known, so the age of a holder includes its wait. */
function ageText(age: string, isHolding: boolean): string {
  return isHolding ? `asked ${age} ago, ` : `waiting for ${age}, `;
}

function Services({ services, count }: { readonly services: readonly ServiceView[]; readonly count: number }) {
  return (
    <Part title="Services" count={count} listed={services.length}>
      <table>
        <thead>
          <tr>
            <Column title="Service" />
            <Column title="Instances" />
          </tr>
        </thead>
        <tbody>
          {services.map(({ name, instances }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>
                <ul class="places">
                  {instances.map(({ id, address, health, isDraining, metadata }) => (
                    <li key={id} class={health === 'healthy' ? 'up' : 'silent'}>
                      <span class="light" aria-hidden="true" /> {id}{' '}
                      <span class="soft">
                        {address}, {health}
                        {isDraining && ', draining'}
                        {Object.entries(metadata).map(([key, value]) => `, ${key}=${value}`)}
                      </span>
                    </li>
                  ))}
                </ul>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Part>
  );
}

interface ConfigEntriesProps {
  readonly entries: readonly ConfigEntryView[];
  readonly count: number;
  readonly chosen: string;
}

function ConfigEntries({ entries, count, chosen }: ConfigEntriesProps) {
  const [search, setSearch] = useState('');
  const found = entries.filter(({ key }) => key.includes(search));
  const open = entries.find(({ key }) => key === chosen);
  return (
    <>
      <Part title="Configuration" count={count} listed={entries.length}>
        <div class="controls inner">
          <label>
            Search
            <input type="search" value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
          </label>
        </div>
        <table class="pairs">
          <thead>
            <tr>
              <Column title="Key" />
              <Column title="Value" />
              <Column title="Changed" />
            </tr>
          </thead>
          <tbody>
            {found.map(({ key, value, updatedAtMs, author }) => (
              <tr key={key} class={key === chosen ? 'chosen' : undefined}>
                <th scope="row">
                  <a href={`#/coordination/${encodeURIComponent(key)}`}>{key}</a>
                </th>
                <td>{value}</td>
                <td class="time">
                  {updatedAtMs === 0 ? '–' : moment(updatedAtMs)}
                  {author !== '' && ` by ${author}`}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </Part>
      {chosen !== '' && <ConfigHistoryCard key={chosen} name={chosen} latest={open?.version} />}
    </>
  );
}

function Leases({ leases, count }: { readonly leases: readonly LeaseView[]; readonly count: number }) {
  return (
    <Part title="Leases" count={count} listed={leases.length}>
      <table class="leases">
        <thead>
          <tr>
            <Column title="Lease" />
            <Column title="Ends in" kind="number" />
            <Column title="Keys on it" />
          </tr>
        </thead>
        <tbody>
          {leases.map(({ id, ttlMs, remainingMs, sinceMs, keys }) => (
            <tr key={id}>
              <th scope="row">
                <code>{id}</code>
                {sinceMs !== null && <span class="address">for {span(Date.now() - sinceMs)}</span>}
              </th>
              <td class="number" data-label="Ends in">
                {span(remainingMs)} of {span(ttlMs)}
              </td>
              <td class="keys-of-lease" data-label="Keys">
                {keys.join(', ') || '–'}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Part>
  );
}
