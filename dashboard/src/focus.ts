/**
 * Keeps the place of a keyboard user. A button may be disabled or removed by its own action, such as "Kill the leader".
 * The browser would then give the focus to the page. Here it goes to what surrounds the button, until that returns.
 */

/** The button that was last pressed with a key, and then its ancestors. It is empty once the user has moved on. */
let path: readonly HTMLElement[] = [];

export function keepFocus(): void {
  addEventListener(
    'click',
    (event) => {
      const elements = event.composedPath().filter((each) => each instanceof HTMLElement);
      // `detail` counts the clicks of a mouse.
      path = event.detail === 0 && elements[0] === document.activeElement ? elements : [];
    },
    { capture: true },
  );
  addEventListener('focusin', ({ target }) => {
    if (!path.some((each) => each === target)) path = [];
  });
  new MutationObserver(refocus).observe(document.body, {
    subtree: true,
    childList: true,
    attributeFilter: ['disabled'],
  });
}

function refocus(): void {
  const nearest = path.find((each) => each.isConnected && !each.matches(':disabled'));
  if (nearest === undefined || nearest === document.activeElement) return;
  if (nearest.tabIndex < 0) nearest.tabIndex = -1;
  nearest.focus({ preventScroll: true });
}
