import type { OtherRequests } from './discovery-server.ts';
import type { SiteOptions } from './site.ts';

/** Loads the site of a node at its first request, so that the node starts faster. */
export function openSite(options: SiteOptions): OtherRequests {
  let site: Promise<OtherRequests> | undefined;
  return (request, response) => {
    site ??= import('./site.ts').then(({ createSite }) => createSite(options));
    site.then(
      (handle) => handle(request, response),
      (error: unknown) => {
        options.logger.error('the site of the node cannot be shown', { error });
        response.writeHead(500).end();
      },
    );
  };
}
