/**
 * Keeps the place of a keyboard user. A button may be disabled or removed by its own action, such as "Kill the leader".
 * The browser would then give the focus to the page. Here it goes to what surrounds the button, until that returns.
 */

/** The button that the keyboard has reached, and then its ancestors. It is empty once the user has moved on. */
let path: readonly HTMLElement[] = [];

export function keepFocus(): void {
  addEventListener('pointerdown', () => (path = []));
  addEventListener('focusin', (event) => follow(event, 'button:focus-visible'));
  // A button that got the focus in another way counts as soon as a key is pressed on it.
  addEventListener('keydown', (event) => follow(event, 'button'));
  new MutationObserver(refocus).observe(document.body, {
    subtree: true,
    childList: true,
    attributeFilter: ['disabled'],
  });
}

function follow(event: Event, selector: string): void {
  const elements = event.composedPath().filter((each) => each instanceof HTMLElement);
  const [target] = elements;
  if (target !== undefined && !path.includes(target))
    path = target.matches(selector) ? elements : [];
}

function refocus(): void {
  for (const element of path) {
    if (!element.isConnected || element.matches(':disabled')) continue;
    if (element === document.activeElement) return;
    if (element.tabIndex < 0) element.tabIndex = -1;
    element.focus({ preventScroll: true });
    // An element without a box of its own takes no focus.
    if (element === document.activeElement) return;
  }
}
