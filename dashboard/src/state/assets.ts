/**
 * Loads the assets that the dashboard needs only later: the worker and the lessons. Normally the proxy
 * serves them. In the single-file dashboard of `npm run playground` they are embedded in the HTML.
 */
import { signal } from '@preact/signals';

/** True for the single-file dashboard, which has no server. */
export const isStandalone = document.getElementById('files') !== null;

/** A page that was opened from a file may not load other files, so the single-file dashboard contains them. */
export function assetUrl(file: string): string {
  const text = document.getElementById('files')?.textContent;
  if (text === undefined) return file;
  const content = (JSON.parse(text) as Readonly<Record<string, string>>)[file] ?? '';
  const type = file.endsWith('.js') ? 'text/javascript' : 'text/plain';
  return URL.createObjectURL(new Blob([content], { type }));
}

/** Why the last file could not be loaded, or null after a success. */
export const loadError = signal<string | null>(null);

/** Returns the text of a file. On an error, returns null and sets `loadError`. */
export async function loadAsset(file: string): Promise<string | null> {
  const response = await fetch(assetUrl(file)).catch(() => null);
  if (response?.ok) {
    loadError.value = null;
    return response.text();
  }
  const reason = response ? `the proxy answered ${response.status}` : 'the proxy does not answer';
  loadError.value =
    `Cannot load this part of the dashboard: ${reason}. Check whether the proxy is running, and reload ` +
    'the page.';
  return null;
}
