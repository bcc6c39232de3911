/** How a key or value over its limit is reported everywhere. */
export function tooLarge(field: 'key' | 'value', length: number, limit: number): string {
  return `${field} has ${length} bytes; the limit is ${limit}`;
}
