/** What can take the focus in place of a control that was inside it. */
const containers = 'tr, form, section, [tabindex]';

/**
 * A browser gives the focus to the whole page when the focused element is removed, and the keyboard has to begin at the top again. This
 * gives it to the control that opened the dialog, or else to the nearest container that is left.
 */
export function catchLostFocus(): void {
  let focused: Element | undefined;
  /** The last focused element outside a dialog, and its containers from the inside out. */
  let trail: HTMLElement[] = [];
  addEventListener('focusin', ({ target }) => {
    if (!(target instanceof HTMLElement)) return;
    focused = target;
    if (target.closest('dialog')) return;
    trail = [];
    for (let at: HTMLElement | null | undefined = target; at; at = at.parentElement?.closest(containers))
      trail.push(at);
  });
  new MutationObserver(() => {
    if (focused?.isConnected !== false || document.activeElement !== document.body) return;
    const heir = trail.find((element) => element.isConnected && !element.matches(':disabled'));
    if (heir?.matches(containers) && !heir.hasAttribute('tabindex')) heir.tabIndex = -1;
    heir?.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}
