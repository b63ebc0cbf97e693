/**
 * Decides what the dashboard shows when it is loaded. It reads the part of the URL after `#`, which browsers never send
 * to a server. That part may contain a shared playground, a lesson, or the dashboard's token.
 */
import { isStandalone } from './assets.js';
import { detectLiveCluster, openLive, openPlayground, saveToken } from './commands.js';
import { openLessonLink } from './lesson-sharing.js';
import { decompressLink } from './link.js';
import { setPlayback } from './playback.js';
import { playback, STANDARD_START } from './store.js';

/**
 * `#s=` opens a playground at a certain moment, and `#lesson=` a lesson. Otherwise this opens the running cluster, or
 * the playground if there is none.
 */
export async function openFromUrl(): Promise<void> {
  const parameters = new URLSearchParams(location.hash.slice(1));
  const [script, lesson] = [parameters.get('s'), parameters.get('lesson')];
  takeToken(parameters.get('token'));
  if (script === null && lesson === null) {
    if (isStandalone || !(await openLive())) openPlayground({ start: STANDARD_START });
    return;
  }
  detectLiveCluster();
  if (lesson !== null) {
    await openLessonLink(lesson);
    return;
  }
  // If the link is damaged, the error text takes its place. The worker then reports an invalid link.
  openPlayground({ link: await decompressLink(script ?? '').catch(String) });
  setPlayback({ ...playback.value, isPlaying: false });
}

/** A browser does not reload the page if the user only adds `#token=` to its address. */
export function watchUrlForToken(): void {
  addEventListener('hashchange', () => {
    if (new URLSearchParams(location.hash.slice(1)).has('token')) void openFromUrl();
  });
}

/** Keeps the token for this tab, and removes it from the URL, which the user may share. */
function takeToken(token: string | null): void {
  if (token === null) return;
  saveToken(token);
  history.replaceState(null, '', location.pathname);
}
