/** Whether `flotilla console` serves the pages for a directory. Otherwise a node serves them. */
export const isOfDirectory = document.body.hasAttribute('data-directory');

/** What the pages call their server. */
export const source = isOfDirectory ? 'process' : 'node';
