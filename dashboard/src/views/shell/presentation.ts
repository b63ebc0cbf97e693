/**
 * Magnifies the dashboard in presentation mode, for a lecture hall. It is laid out as in a small window, and the style
 * sheet scales it up to fill the screen.
 */
import { effect, signal } from '@preact/signals';
import { isPresenting } from '../../state/store.js';

/** The size of that window, in px. Text of 15 px is then 26 px high on a screen of 1920 px. */
const WIDTH = 1_100;
const HEIGHT = 620;

const scale = signal(1);

export function watchPresentation(): void {
  const measure = (): void => {
    scale.value = Math.max(1, Math.min(innerWidth / WIDTH, innerHeight / HEIGHT));
  };
  measure();
  addEventListener('resize', measure);
  effect(() => {
    const { classList, style } = document.documentElement;
    classList.toggle('presenting', isPresenting.value);
    style.setProperty('--scale', String(isPresenting.value ? scale.value : 1));
  });
}
