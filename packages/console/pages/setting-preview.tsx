import { useLayoutEffect, useState } from 'preact/hooks';
import type { SettingPreview, SettingView } from '../src/api/regions.ts';
import { field, useAddress } from './address.ts';
import { Notice } from './notice.tsx';
import { clock, counted } from './quantity.ts';
import { readAgain, useRead } from './read.ts';
import { View } from './view.tsx';

/** `value` is the one that is previewed. */
const fields = { setting: field.text(), value: field.optional() };

/** Asks for a setting and a value, and shows what that change would move. The answer is shown only while the form holds its question. */
export function SettingForm({ settings }: { readonly settings: readonly SettingView[] }) {
  const { view, setView } = useAddress(fields);
  const setting = settings.find(({ name }) => name === view.setting) ?? settings[0];
  const name = setting?.name ?? '';
  const [draft, setDraft] = useState<string | undefined>(undefined);
  useLayoutEffect(() => setDraft(undefined), [view.setting, view.value]);
  const value = draft ?? view.value ?? setting?.value ?? '';
  const isAsked = name === view.setting && value === view.value;
  const ask = (event: Event): void => {
    event.preventDefault();
    if (isAsked) void readAgain();
    else setView({ setting: name, value });
  };
  return (
    <section aria-labelledby="settings-title">
      <h2 id="settings-title">What would another setting move?</h2>
      <form class="card" onSubmit={ask}>
        <div class="controls">
          <label>
            Setting
            <select
              value={name}
              onChange={({ currentTarget }) =>
                setView({ setting: currentTarget.value, value: undefined }, { replace: true })
              }
            >
              {settings.map((each) => (
                <option key={each.name}>{each.name}</option>
              ))}
            </select>
          </label>
          <label>
            Value
            <input
              type="text"
              autocapitalize="off"
              value={value}
              onInput={({ currentTarget }) => setDraft(currentTarget.value)}
            />
          </label>
          <button type="submit">Show what it would move</button>
        </div>
        <p class="soft">
          {name}: {setting?.what}. Now {setting?.value || 'empty'}, by default {setting?.defaultValue || 'empty'}.
        </p>
        <div aria-live="polite">{isAsked && <Preview name={name} value={value} />}</div>
      </form>
    </section>
  );
}

function Preview({ name, value }: { readonly name: string; readonly value: string }) {
  const preview = useRead<SettingPreview>('api/settings/preview', {}, { body: { name, value } });
  if (preview.error?.status === 400) {
    const { error } = preview.error.body as { readonly error: string };
    return <Notice role="alert" tone="trouble" text={`This value is not possible. ${error}`} />;
  }
  return (
    <View reading={preview} what="the preview">
      {({ command, hasMore, moves }) => (
        <>
          <p>
            {moves.length === 0
              ? 'Nothing would move.'
              : `${hasMore ? 'More than ' : ''}${counted(moves.length, 'change')} would begin:`}
          </p>
          <ul class="plain">
            {moves.map((move) => (
              <li key={move}>{move}</li>
            ))}
          </ul>
          <p class="soft">
            This is a preview from {clock(preview.atMs)}, without what would move anyway, and nothing has been changed.
            To change it: <code class="verbatim">{command}</code>
          </p>
        </>
      )}
    </View>
  );
}
