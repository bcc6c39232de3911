import type { metapb } from '@flotilla/protocol';

/** A name with a value, such as `zone=north`. Letter case matters in neither. */
export interface StoreLabel {
  readonly key: string;
  readonly value: string;
}

/** Reads `zone=north,host=db1`. A comma separates two labels only where a key follows it. */
export function parseLabels(text: string): StoreLabel[] {
  if (text === '') return [];
  return text.split(/,(?=[^,=]+=)/).map((part) => {
    const [key = '', ...value] = part.split('=');
    return { key, value: value.join('=') };
  });
}

/** Writes labels as `parseLabels` reads them. */
export function formatLabels(labels: readonly StoreLabel[]): string {
  return labels.map(({ key, value }) => `${key}=${value}`).join();
}

/** The labels of a store: those of its node, unless an administrator has `set` one with the same key by the store's id. */
export function labelsOfStore(store: metapb.Store | undefined, set: readonly StoreLabel[] = []): StoreLabel[] {
  const all = [...parseLabels(store?.labels ?? ''), ...set];
  return [...new Map(all.map((label) => [label.key.toLowerCase(), label])).values()];
}
