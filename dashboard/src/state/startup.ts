/**
 * Decides what the dashboard shows when it is loaded. It reads the part of the URL after `#`, which browsers never send
 * to a server. That part may contain a shared playground, a lesson, a key, or the dashboard's token.
 */
import {
  followAddress,
  isEntryOf,
  keyAddress,
  lessonAddress,
  markEntry,
  updateLanguageOfEntry,
} from './address.js';
import { isStandalone } from './assets.js';
import {
  leaveLesson,
  openDefaultSource,
  openPlayground,
  saveToken,
  showPlayground,
} from './commands.js';
import { live, showKey } from './data.js';
import { formatKeyAddress, parseAddress, parseKeyAddress } from './key-address.js';
import { openLessonAddress } from './lesson-sharing.js';
import { decompressLink } from './link.js';
import { currentPlayground, setPlayback } from './playback.js';
import { waitingExperiment } from './sessions.js';
import { lesson, playback, view } from './store.js';

/**
 * `#s=` opens a playground at a certain moment, and `#lesson=` a lesson. Otherwise this opens the running cluster, or
 * the playground if there is none. `#key=` opens a key of the running cluster. The standalone page opens on the course.
 */
export async function openFromUrl(): Promise<void> {
  if (isStandalone && location.hash === '') history.replaceState(null, '', '#lessons');
  const parameters = parseAddress(location.hash);
  const script = parameters.get('s');
  takeToken(parameters.get('token'));
  if (parameters.has('key')) view.value = 'data';
  if (isAboutLessons(parameters)) await openLessonAddress(parameters);
  if (script === null) {
    if (lesson.value === null) await openDefaultSource();
    return;
  }
  if (isEntryOf(currentPlayground())) return;
  const isWaiting = isEntryOf(waitingExperiment.value);
  // If the link is damaged, the error text takes its place. The worker then reports an invalid link.
  if (!isWaiting && openPlayground({ link: await decompressLink(script).catch(String) }))
    setPlayback({ ...playback.value, isPlaying: false });
  else showPlayground();
  markEntry();
}

const isAboutLessons = (parameters: URLSearchParams): boolean =>
  parameters.has('lesson') || parameters.has('lessons');

/**
 * A browser does not reload the page if only the part after `#` changes: by Back, by Forward, or by the user's hand.
 */
export function watchUrl(): void {
  addEventListener('hashchange', () => {
    updateLanguageOfEntry();
    const parameters = parseAddress(location.hash);
    if (isAboutLessons(parameters)) {
      void openLessonAddress(parameters).then(markEntry);
      return;
    }

    takeToken(parameters.get('token'));
    const key = parseKeyAddress(location.hash);
    const isPlayground = parameters.has('s');
    const needsSource =
      isPlayground || lesson.value !== null || (key !== null && live.value === null);
    followAddress(() => {
      if (isPlayground || lessonAddress.value !== '') view.value = 'cluster';
      leaveLesson();
      if (key !== null) view.value = 'data';
      if (key !== null || keyAddress.value !== '') showKey(key);
    });
    if (needsSource || parameters.has('token')) void openFromUrl();
    markEntry();
  });
}

/** Keeps the token for this tab, and removes it from the URL, which the user may share. */
function takeToken(token: string | null): void {
  if (token === null) return;
  saveToken(token);
  const key = parseKeyAddress(location.hash);
  const address = key === null ? keyAddress.value : formatKeyAddress(key);
  history.replaceState(history.state, '', location.pathname + address);
}
