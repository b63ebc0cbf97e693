/** Loads files that the build put beside the dashboard or into it, and keeps the error if one can't be read. */
import { signal } from '@preact/signals';

/** True for the single-file dashboard, which has no server. */
export const isAlone = document.getElementById('files') !== null;

/** A page that was opened from a file may not load other files, so the single-file dashboard contains them. */
export function urlOf(file: string): string {
  const text = document.getElementById('files')?.textContent;
  if (text === undefined) return file;
  const content = (JSON.parse(text) as Readonly<Record<string, string>>)[file] ?? '';
  const type = file.endsWith('.js') ? 'text/javascript' : 'text/plain';
  return URL.createObjectURL(new Blob([content], { type }));
}

/** Why the last file could not be read; null: no error. */
export const loadError = signal<string | null>(null);

/** Returns the text of a file. On an error, returns null and sets `loadError`. */
export async function textOf(file: string): Promise<string | null> {
  const reason = await fetch(urlOf(file)).then(
    async (response) => {
      if (!response.ok) return `the proxy answered ${String(response.status)}`;
      const text = await response.text();
      loadError.value = null;
      return { text };
    },
    () => 'the proxy does not answer',
  );
  if (typeof reason !== 'string') return reason.text;
  loadError.value =
    `Cannot load this part of the dashboard: ${reason}. Check whether the proxy is running, and reload ` +
    'the page.';
  return null;
}
