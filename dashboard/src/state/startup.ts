/**
 * Decides what the dashboard shows when it is loaded. It reads the part of the URL after `#`, which browsers never send
 * to a server. That part may contain a shared playground, a lesson, or the dashboard's token.
 */
import { isStandalone } from './assets.js';
import { detectLiveCluster, leaveLesson, openLive, openPlayground, saveToken } from './commands.js';
import { followAddress, lessonAddress, openLessonAddress } from './lesson-sharing.js';
import { decompressLink } from './link.js';
import { setPlayback } from './playback.js';
import { lesson, playback, STANDARD_START, view } from './store.js';

/**
 * `#s=` opens a playground at a certain moment, and `#lesson=` a lesson. Otherwise this opens the running cluster, or
 * the playground if there is none.
 */
export async function openFromUrl(): Promise<void> {
  const parameters = new URLSearchParams(location.hash.slice(1));
  const script = parameters.get('s');
  takeToken(parameters.get('token'));
  if (isAboutLessons(parameters)) await openLessonAddress(parameters);
  if (script === null && (lesson.value === null || !parameters.has('lesson'))) {
    if (isStandalone || !(await openLive())) openPlayground({ start: STANDARD_START });
    return;
  }
  detectLiveCluster();
  if (script === null) return;
  // If the link is damaged, the error text takes its place. The worker then reports an invalid link.
  openPlayground({ link: await decompressLink(script).catch(String) });
  setPlayback({ ...playback.value, isPlaying: false });
}

const isAboutLessons = (parameters: URLSearchParams): boolean =>
  parameters.has('lesson') || parameters.has('lessons');

/**
 * A browser does not reload the page if only the part after `#` changes: by Back, by Forward, or by the user's hand.
 */
export function watchUrl(): void {
  addEventListener('hashchange', () => {
    const parameters = new URLSearchParams(location.hash.slice(1));
    if (isAboutLessons(parameters)) {
      void openLessonAddress(parameters);
      return;
    }
    const wasInLesson = lesson.value !== null;
    followAddress(() => {
      if (lessonAddress.value !== '') view.value = 'cluster';
      leaveLesson();
    });
    if (wasInLesson || parameters.has('token')) void openFromUrl();
  });
}

/** Keeps the token for this tab, and removes it from the URL, which the user may share. */
function takeToken(token: string | null): void {
  if (token === null) return;
  saveToken(token);
  history.replaceState(null, '', location.pathname);
}
