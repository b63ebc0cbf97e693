/** Gives data from the dashboard to the user: a link in the clipboard, or a downloaded file. */

/** The browser reads a download in the background, so its URL must stay valid for a while. */
const DOWNLOAD_URL_MS = 10_000;

/** Also puts the link into the address bar, because browsers offer a clipboard only over HTTPS and on localhost. */
export async function copyLink(url: string): Promise<void> {
  history.replaceState(history.state, '', url);
  await (navigator as Partial<Navigator>).clipboard?.writeText(url).catch(() => undefined);
}

/** Lets the browser save `content` as a file. `type` is its media type. */
export function saveFile(name: string, content: BlobPart, type: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([content], { type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_URL_MS);
}
