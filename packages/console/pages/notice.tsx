/** A message that takes no room while it is empty. It stays in the page, so that screen readers announce each new text. */
export function Notice({ role, text }: { readonly role: 'alert' | 'status'; readonly text: string }) {
  return (
    <p role={role} class={text === '' ? 'notice hidden' : 'notice'}>
      {text}
    </p>
  );
}
