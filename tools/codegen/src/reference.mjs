/** How `type` is written in the module of `packageName`; a nested type `A.B` becomes `AB`. */
export function referenceTo(type, packageName) {
  const [owner, ...path] = type.fullName.slice(1).split('.');
  const name = path.join('');
  return owner === packageName ? name : `${owner}.${name}`;
}
