/** The name by which a project imports a package of the checkout: `@flotilla/client` is `flotilla/client`. Other names stay as they are. */
export function installedName(specifier: string): string {
  return specifier.replace(/^@flotilla\/test-harness$/, 'flotilla/test').replace(/^@flotilla\//, 'flotilla/');
}
