import * as z from 'zod';
import type { OptionRow } from './option.ts';

/** The options that let browsers reach a program from further sites. Each is a list with commas. */
export interface SiteOptions {
  readonly allowHosts?: string | undefined;
  readonly allowOrigins?: string | undefined;
}

/** The schema of `SiteOptions`. */
export const siteSchema = {
  allowHosts: listOf(/^(\*|[\w.-]+)$/, 'expected names without ports, separated by commas, or *'),
  allowOrigins: listOf(
    /^(\*|[a-z][\w+.-]*:\/\/[^\s/*]+)$/i,
    'expected origins such as https://example.com, separated by commas, or *',
  ),
};

/** The options of `SiteOptions`, for a program's help. */
export const siteRows: readonly OptionRow<keyof SiteOptions>[] = [
  {
    key: 'allowHosts',
    argument: '<names>',
    type: 'text',
    description: 'further names under which HTTP requests are accepted, such as that of a proxy',
  },
  {
    key: 'allowOrigins',
    argument: '<origins>',
    type: 'text',
    description: 'sites whose pages may make HTTP requests, such as https://example.com',
  },
];

/** The lists of the options. `ownNames` are trusted too. */
export function trustedSitesOf(
  { allowHosts, allowOrigins }: SiteOptions,
  ownNames: readonly string[],
): { readonly hosts: readonly string[]; readonly origins: readonly string[] } {
  return { hosts: [...ownNames.filter((name) => name !== ''), ...itemsOf(allowHosts)], origins: itemsOf(allowOrigins) };
}

function listOf(item: RegExp, error: string) {
  return z
    .string({ error })
    .refine((list) => itemsOf(list).every((one) => item.test(one)), { error })
    .optional();
}

function itemsOf(list: string | undefined): string[] {
  return (list ?? '')
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}
