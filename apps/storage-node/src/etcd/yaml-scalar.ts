/**
 * What etcd makes of a scalar without quotes, if that is a boolean or a number. Its library, go-yaml 2, reads YAML 1.1 without the
 * numbers of base 60, and leaves dates as text. The schema `yaml-1.1` of our library would convert both.
 */
export function etcdScalarOf(text: string): boolean | number | undefined {
  if (/^(y|yes|on)$/i.test(text)) return true;
  if (/^(n|no|off)$/i.test(text)) return false;
  if (text.startsWith('_')) return undefined;
  const sign = text.startsWith('-') ? -1 : 1;
  const digits = text.replaceAll('_', '').replace(/^[-+]/, '');
  if (/^0[0-7]+$/.test(digits)) return sign * Number.parseInt(digits, 8);
  const isNumber = /^(0x[\da-f]+|0o[0-7]+|0b[01]+|(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?)$/i.test(digits);
  return isNumber ? sign * Number(digits) : undefined;
}
