interface NoticeProps {
  readonly role: 'alert' | 'status';
  readonly text: string;
  readonly tone?: 'busy' | 'good' | 'warning' | 'trouble';
}

/** A message that takes no room while it is empty. It stays in the page, so that screen readers announce each new text. */
export function Notice({ role, text, tone = 'warning' }: NoticeProps) {
  return (
    <p role={role} class={text === '' ? 'notice hidden' : 'notice'} data-tone={tone}>
      {text}
    </p>
  );
}
