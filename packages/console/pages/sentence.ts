/** Makes a sentence of a message. A first word that may be a name, such as `maxReplicas` or `a:b`, keeps its spelling. */
export function sentence(message: string): string {
  const text = message.replace(/^[a-z](?=[a-z]*,? )/, (letter) => letter.toUpperCase());
  return /[.?!…]$/.test(text) ? text : `${text}.`;
}
