/** The error for a part of Flotilla that cannot be loaded. Nearly always a bundler has moved the code away from that part. */
export function notLoadedError(part: string, cause: unknown): Error {
  const [reason] = String((cause as Error | undefined)?.message ?? cause)
    .trim()
    .split('\n');
  const remedy =
    "If this program is bundled, leave flotilla out of the bundle: serverExternalPackages: ['flotilla'] in Next.js, " +
    '--external:flotilla in esbuild, externals in webpack, ssr.external in Vite. Otherwise install flotilla again on this machine';
  return new Error(`${part} cannot be loaded (${reason}). ${remedy}`, { cause });
}
