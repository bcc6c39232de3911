// What the editor shows of a collection's key beside its value.
import type { EntryFacts, EntryPut } from '../src/api/data.ts';
import { moment } from './quantity.ts';

/** The expiry that a write is to give its key. */
export interface ExpiryChoice {
  readonly kind: 'kept' | 'never' | 'after';
  /** As typed. */
  readonly seconds: string;
}

/** The field of a put request that stands for a choice. @throws {Error} when the seconds are no positive number. */
export function ttlOf({ kind, seconds }: ExpiryChoice): Pick<EntryPut, 'ttlMs'> {
  if (kind !== 'after') return kind === 'kept' ? {} : { ttlMs: null };
  const ttlMs = Math.round(1_000 * Number(seconds));
  if (!Number.isSafeInteger(ttlMs) || ttlMs < 1)
    throw new Error('The seconds until the key expires must be a number above 0.');
  return { ttlMs };
}

/** The version and the expiry of a key. */
export function EntryFactList({ facts: { expiresAtMs, version } }: { readonly facts: EntryFacts }) {
  return (
    <dl class="facts">
      <dt>Version</dt>
      <dd>
        <code>{version}</code>
      </dd>
      <dt>Expires</dt>
      <dd>{expiresAtMs === undefined ? 'never' : moment(expiresAtMs)}</dd>
    </dl>
  );
}

interface ExpiryFieldProps {
  readonly choice: ExpiryChoice;
  /** Whether the key exists, and so has an expiry, or the lack of one, to keep. */
  readonly canKeep: boolean;
  readonly onChange: (choice: ExpiryChoice) => void;
}

/** Lets the user keep, clear or set a key's expiry. */
export function ExpiryField({ canKeep, choice, onChange }: ExpiryFieldProps) {
  return (
    <div class="controls">
      <label>
        Let it expire
        <select
          value={choice.kind}
          onChange={(event) => onChange({ ...choice, kind: event.currentTarget.value as ExpiryChoice['kind'] })}
        >
          {canKeep && <option value="kept">as it does now</option>}
          <option value="never">never</option>
          <option value="after">after</option>
        </select>
      </label>
      {choice.kind === 'after' && (
        <label>
          <input
            type="text"
            inputMode="decimal"
            size={7}
            value={choice.seconds}
            onInput={(event) => onChange({ ...choice, seconds: event.currentTarget.value })}
          />
          seconds
        </label>
      )}
    </div>
  );
}
