// An address is `#/PAGE/REST?FIELDS`. The rest names what is shown, and the fields say how: filter, order, columns and page.
import { useLayoutEffect, useState } from 'preact/hooks';

/** How one field of a view stands in the address. */
export interface Field<Value> {
  /** Reads the field's parameters. Missing or senseless ones give the default. */
  read(texts: readonly string[]): Value;
  /** The default is written as no parameter. */
  write(value: Value): readonly string[];
}

/** The kinds of fields. */
export const field = {
  text: (fallback = ''): Field<string> => ({
    read: ([text]) => text ?? fallback,
    write: (value) => (value === fallback ? [] : [value]),
  }),
  /** A text that may be absent, which is not the same as empty. */
  optional: (): Field<string | undefined> => ({
    read: ([text]) => text,
    write: (value) => (value === undefined ? [] : [value]),
  }),
  /** The first choice is the default. */
  oneOf: <const Choice extends string>(choices: readonly Choice[]): Field<Choice> => ({
    read: ([text]) => choices.find((choice) => choice === text) ?? (choices[0] as Choice),
    write: (value) => (value === choices[0] ? [] : [value]),
  }),
  /** A whole number from 1 on, such as that of a page. */
  positive: (fallback = 1): Field<number> => ({
    read: ([text = '']) => (/^[1-9]\d{0,14}$/.test(text) ? Number(text) : fallback),
    write: (value) => (value === fallback ? [] : [String(value)]),
  }),
  flag: (): Field<boolean> => ({ read: ([text]) => text === '1', write: (value) => (value ? ['1'] : []) }),
  list: (): Field<readonly string[]> => ({ read: (texts) => texts, write: (values) => values }),
};

type Fields = Readonly<Record<string, Field<unknown>>>;

/** The values of some fields. */
export type ViewOf<Of extends Fields> = { readonly [Name in keyof Of]: ReturnType<Of[Name]['read']> };

/** How to go to an address. */
export interface GoOptions {
  /** Takes the place of the present entry of the history, as each letter of a search should. */
  readonly replace?: boolean;
}

/** A view that is kept in the address. Both functions keep the fields that they are not given. */
export interface Address<View> {
  readonly view: View;
  readonly setView: (change: Partial<View>, options?: GoOptions) => void;
  /** The `href` of the changed view; at another `#/PAGE/REST` if `place` is given. */
  readonly linkTo: (change: Partial<View>, place?: string) => string;
}

/** Keeps fields in the address, so that a reload, Back and a shared link show the same. Several components may each keep their own. */
export function useAddress<Of extends Fields>(fields: Of): Address<ViewOf<Of>> {
  const { parameters } = partsOf(useHash());
  const view = Object.entries(fields).map(([name, { read }]) => [name, read(parameters.getAll(name))]);
  const linkTo = (change: Partial<ViewOf<Of>>, place?: string): string => {
    const present = partsOf(location.hash);
    return addressOf(place ?? present.place, fields, change, present.parameters);
  };
  return { view: Object.fromEntries(view), setView: (change, options) => go(linkTo(change), options), linkTo };
}

/** The address of a view at `#/PAGE/REST`, for a link from anywhere. */
export function addressOf<Of extends Fields>(
  place: string,
  fields: Of,
  view: Partial<ViewOf<Of>>,
  others = new URLSearchParams(),
): string {
  const parameters = new URLSearchParams(others);
  for (const [name, { write }] of Object.entries(fields)) {
    if (!(name in view)) continue;
    parameters.delete(name);
    for (const text of write(view[name])) parameters.append(name, text);
  }
  return parameters.size === 0 ? place : `${place}?${parameters}`;
}

/** Goes to an address, as a click on a link does. */
export function go(address: string, { replace = false }: GoOptions = {}): void {
  if (address === location.hash) return;
  history[replace ? 'replaceState' : 'pushState'](null, '', address);
  dispatchEvent(new HashChangeEvent('hashchange'));
}

/** The page that the address names, and its decoded rest. */
export function usePlace(): { readonly path: string; readonly rest: string } {
  const [path = '', ...rest] = partsOf(useHash()).place.replace(/^#\/?/, '').split('/');
  return { path, rest: decoded(rest.join('/')) };
}

function useHash(): string {
  const [, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const onChange = (): void => setHash(location.hash);
    addEventListener('hashchange', onChange);
    return () => removeEventListener('hashchange', onChange);
  }, []);
  return location.hash;
}

function partsOf(hash: string): { readonly place: string; readonly parameters: URLSearchParams } {
  const [place, ...fields] = hash.split('?');
  return { place: place || '#/', parameters: new URLSearchParams(fields.join('?')) };
}

/** Decodes a part of a URL; returns it unchanged if it ends within a character. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
