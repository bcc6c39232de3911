import type { ComponentChildren } from 'preact';
import type { Finding, Glance, LocationGlance, ToleranceGlance, VersionGlance } from '../src/api/glance.ts';
import type { Queues } from '../src/api/queues.ts';
import { counted } from './quantity.ts';
import { linkToQueue } from './queue-place.ts';

const maxNamedQueues = 5;

interface HealthCardProps {
  readonly glance: Glance;
  /** Whether a newer answer is overdue. */
  readonly isOld: boolean;
  readonly queues?: Queues | undefined;
}

/** Whether the cluster is well in one line; what is wrong, and what to do. */
export function HealthCard({ glance, isOld, queues }: HealthCardProps) {
  const { isWell, headline, findings } = glance.health;
  // Old trouble is still worth reading, but old reassurance is not.
  if (isOld && isWell) return <UnknownHealth />;
  const living = glance.stores.filter(({ state }) => state === 'up' || state === 'leaving').length;
  const [first] = findings;
  const isFirstInHeadline = first !== undefined && headline.startsWith(first.what);
  const worst = !isFirstInHeadline ? 'well' : first.severity === 'trouble' ? 'trouble' : 'warning';
  return (
    <section class={`health ${worst}`} aria-label="Health">
      <p class="headline" role="status">
        <span class="light" aria-hidden="true" />
        {headline}
      </p>
      <p class="soft">
        {glance.stores.length === 0 ? (
          'Stores and regions are known as soon as the scheduler answers'
        ) : (
          <>
            {living === glance.stores.length
              ? counted(living, 'store')
              : `${living} of ${counted(glance.stores.length, 'store')}`}{' '}
            {living === glance.stores.length ? 'up' : 'within reach'}, {counted(glance.regionCount, 'region')}
          </>
        )}
        , cluster {glance.clusterId}
      </p>
      {glance.tolerance !== undefined && <ToleranceLine tolerance={glance.tolerance} />}
      <LocationLine noun="host" found={glance.tolerance?.hosts} said={glance.tolerance?.reason} />
      <LocationLine noun="zone" found={glance.tolerance?.zones} said={glance.tolerance?.reason} />
      {findings.length > 0 && (
        <ul class="findings">
          {findings.map((finding, position) => (
            <FindingItem key={finding.what} finding={finding} isHeadline={position === 0 && isFirstInHeadline} />
          ))}
        </ul>
      )}
      {glance.version !== undefined && <UpgradeNote version={glance.version} />}
      {queues !== undefined && <FailedJobsNote queues={queues} />}
    </section>
  );
}

function UnknownHealth() {
  return (
    <section class="health unknown" aria-label="Health">
      <p class="headline" role="status">
        <span class="light" aria-hidden="true" />
        The state of the cluster is not known
      </p>
      <p class="soft">This node has no news. The console of another node may tell more.</p>
    </section>
  );
}

function UpgradeNote({ version: { heldBackBy, release, version } }: { readonly version: VersionGlance }) {
  if (heldBackBy.length === 0) return null;
  return (
    <Note>
      <strong>
        An upgrade is under way: the cluster still has version {version} (release {release})
      </strong>
      {heldBackBy.map((cause) => (
        <p key={cause}>Held back by {cause}.</p>
      ))}
    </Note>
  );
}

function FailedJobsNote({ queues: { queues } }: { readonly queues: Queues }) {
  const failing = queues.flatMap((queue) => ('failed' in queue && queue.failed > 0 ? [queue] : []));
  if (failing.length === 0) return null;
  const jobs = failing.reduce((sum, { failed }) => sum + failed, 0);
  return (
    <Note>
      <strong>
        {counted(jobs, 'job')} {jobs === 1 ? 'has' : 'have'} failed for good
      </strong>
      {failing.slice(0, maxNamedQueues).map(({ failed, name }) => (
        <p key={name}>
          <a href={linkToQueue({ queue: name, state: 'failed' })}>
            {counted(failed, 'job')} in the queue {name}
          </a>
        </p>
      ))}
      {failing.length > maxNamedQueues && (
        <p>
          <a href="#/queues">Jobs in {counted(failing.length - maxNamedQueues, 'further queue')}</a>
        </p>
      )}
    </Note>
  );
}

/** Something worth knowing that is no finding about the cluster's health. */
function Note({ children }: { readonly children: ComponentChildren }) {
  return (
    <ul class="findings">
      <li class="note">
        <span class="tag">{severityNames.note}</span>
        <div>{children}</div>
      </li>
    </ul>
  );
}

function ToleranceLine({ tolerance: { mustStay, reason, tolerates } }: { readonly tolerance: ToleranceGlance }) {
  return (
    <p class="tolerance">
      <strong>Tolerates {tolerates === 0 ? 'no loss' : `the loss of any ${counted(tolerates, 'node')}`}</strong>
      {tolerates === 0 && `: ${reason}.`}
      {mustStay.length > 0 && ` Must stay up: ${mustStay.map(({ name }) => name).join(', ')}.`}
    </p>
  );
}

interface LocationLineProps {
  readonly noun: 'host' | 'zone';
  readonly found: LocationGlance | undefined;
  /** The reason that the line about nodes has given already. */
  readonly said: string | undefined;
}

function LocationLine({ found, noun, said }: LocationLineProps) {
  if (found === undefined) return null;
  const { count, reason, tolerates } = found;
  if (count === 1) {
    return (
      <p class="tolerance">
        <strong>No {noun} can be lost</strong>, since there is only one.
      </p>
    );
  }
  return (
    <p class="tolerance">
      <strong>
        {tolerates === 0 ? 'None' : `Any ${tolerates}`} of {counted(count, noun)} can be lost
      </strong>
      {tolerates === 0 && reason !== said && `: ${reason}.`}
    </p>
  );
}

const severityNames = { trouble: 'Trouble', warning: 'Warning', note: 'Note' } as const;

interface FindingItemProps {
  readonly finding: Finding;
  /** Whether the headline has said the finding already, so that only its advice is shown. */
  readonly isHeadline: boolean;
}

function FindingItem({ finding: { severity, what, todo, command }, isHeadline }: FindingItemProps) {
  if (isHeadline && todo === '') return null;
  return (
    <li class={severity}>
      <span class="tag">{severityNames[severity]}</span>
      <div>
        {!isHeadline && <strong>{what}</strong>}
        {todo !== '' && (
          <p>
            {todo} {command !== undefined && <code>{command}</code>}
          </p>
        )}
      </div>
    </li>
  );
}
