// Bundlers take this file in the place of `address.cjs`, and give it the address of their own output.
export const url = import.meta.url;
