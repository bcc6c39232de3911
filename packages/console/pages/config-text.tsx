import type { ConfigEntryView } from '../src/api/coordination.ts';
import { visibleText } from '../src/visible-text.ts';

interface ConfigTextProps {
  readonly title: string;
  /** `null` for a key without a value. */
  readonly entry: Pick<ConfigEntryView, 'isEncrypted' | 'value'> | null;
}

/** A whole configuration value under a title, or the words for one that has no text to show. */
export function ConfigText({ title, entry }: ConfigTextProps) {
  return (
    <figure class="config-text">
      <figcaption class="soft">{title}</figcaption>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long text can be scrolled by keys only if it takes the focus. */}
      <pre tabIndex={0}>{entry?.value ? visibleText(entry.value) : <em>{absenceOf(entry)}</em>}</pre>
    </figure>
  );
}

function absenceOf(entry: ConfigTextProps['entry']): string {
  if (entry === null) return 'no value';
  return entry.isEncrypted ? 'encrypted' : 'an empty text';
}
