/**
 * Loads the assets that the dashboard needs only later: the worker and the lessons. Normally the proxy
 * serves them. In the single-file dashboard of `npm run playground` they are embedded in the HTML.
 */
import { t } from '../texts/translations.js';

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

/** Resolves with the text of a file. Rejects with the reason for the user. */
export async function loadAsset(file: string): Promise<string> {
  const response = await fetch(assetUrl(file)).catch(() => null);
  if (response === null) throw new Error(t('the proxy does not answer; try again when it is back'));
  if (response.ok) return response.text();
  throw new Error(t('the proxy answered {status}; reload the page', { status: response.status }));
}
