/** What the dashboard shows first. The part of the URL after `#` decides it. */
import { openLessonLink, startDemo } from './demo.js';
import { isAlone } from './files.js';
import { unpacked } from './link.js';
import {
  findLive,
  isPlaying,
  openLive,
  openPlayground,
  STANDARD_START,
  tellPace,
  TOKEN_KEY,
} from './store.js';

/**
 * `#s=`: a playground at a certain moment. `#lesson=`: a lesson. Otherwise the running cluster, or the playground if
 * there is none. The single-file dashboard begins with the demo.
 */
export async function open(): Promise<void> {
  const asked = new URLSearchParams(location.hash.slice(1));
  const [script, lesson] = [asked.get('s'), asked.get('lesson')];
  takeToken(asked.get('token'));
  if (script === null && lesson === null) {
    if (isAlone) await startDemo();
    else if (!(await openLive())) openPlayground({ start: STANDARD_START });
    return;
  }
  findLive();
  if (lesson !== null) {
    await openLessonLink(lesson);
    return;
  }
  openPlayground({ link: await unpacked(script ?? '').catch(String) });
  isPlaying.value = false;
  tellPace();
}

/** Keeps the token for this tab, and removes it from the URL, which the user may share. */
function takeToken(given: string | null): void {
  if (given === null) return;
  sessionStorage.setItem(TOKEN_KEY, given);
  history.replaceState(null, '', location.pathname);
}
