import type { ComponentChildren } from 'preact';
import type { Coordination, LeaseView, LineView, PlaceView, ServiceView } from '../src/api/coordination.ts';
import { visibleText } from '../src/visible-text.ts';
import { Column } from './column.tsx';
import { ConfigCard } from './config-card.tsx';
import { ConfigList } from './config-list.tsx';
import { useLive } from './live.ts';
import type { PageProps } from './page.ts';
import { counted, span, whole } from './quantity.ts';
import { View } from './view.tsx';

/** The page of locks, services, configuration and their leases. */
export function CoordinationPage({ rest: chosen }: PageProps) {
  const reading = useLive<{ readonly coordination: Coordination }>(['coordination']).of('coordination');
  return (
    <>
      {chosen !== '' && <ConfigCard key={chosen} name={chosen} />}
      <View reading={reading} what="the locks and services">
        {({ hasMorePlaces, lines, services, serviceCount }) => (
          <>
            <Lines title="Locks" lines={lines.filter(({ kind }) => kind !== 'election')} holder="Held by" />
            <Lines title="Elections" lines={lines.filter(({ kind }) => kind === 'election')} holder="Led by" />
            {hasMorePlaces && (
              <p class="soft">There are too many holders and waiters to list, so the latest are left out.</p>
            )}
            <Services services={services} count={serviceCount} />
          </>
        )}
      </View>
      <ConfigList chosen={chosen} />
      <div class="view" data-state={reading.state}>
        {reading.value !== undefined && <Leases leases={reading.value.leases} count={reading.value.leaseCount} />}
      </div>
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
      <table class="lines">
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
      {places.slice(0, shownPlaces).map(({ owner, program, isShared, token, sinceMs }) => (
        <li key={token}>
          {visibleText(program ?? owner) || 'somebody without a name'}
          {isShared && ' (shared)'}
          {program !== undefined && owner !== '' && <span class="address">proclaims {visibleText(owner)}</span>}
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
      <table class="lines">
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
