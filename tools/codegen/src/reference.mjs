/** How `type` is written in the module of `packageName`; a nested type `A.B` becomes `AB`, and `prefix` stands before that. */
export function referenceTo(type, packageName, prefix = '') {
  const [owner, ...path] = type.fullName.slice(1).split('.');
  const name = prefix + path.join('');
  return owner === packageName ? name : `${owner}.${name}`;
}
