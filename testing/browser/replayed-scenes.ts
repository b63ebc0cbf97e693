/** Reads a replay from the page, and finds pictures that disagree with their sentences. */
import type { WatchedPage } from './watched-page.js';

const SENTENCE_MS_MIN = 2_000;

/** What the page showed at one time, and for how long. */
export interface SeenScene {
  readonly sentence: string;
  readonly headline: string;
  readonly nodes: readonly { name: string; role: string; term: string }[];
  /** The nodes to which the proxy sends writes. */
  readonly writers: readonly string[];
  readonly queued: number;
  readonly controls: number;
  readonly ms: number;
}

/** Runs in the browser. Records each change of the sentence or the picture, and resolves when the replay has ended. */
const RECORD = `void (globalThis.seenScenes = new Promise((resolve) => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const seen = [];
  let [last, since] = ['', 0];
  const observer = new MutationObserver(() => {
    const sentence = document.querySelector('.replayed [aria-current=step]')?.textContent;
    const now = sentence === undefined ? '' : JSON.stringify({
      sentence,
      headline: document.querySelector('.headline h2').textContent,
      nodes: all('.ring .node').map((node) => ({
        name: node.querySelector('.name').firstChild.textContent,
        role: node.classList[2],
        term: node.querySelector('.term').textContent,
      })),
      writers: all('.backend:has(.writes.used) .label').map((label) => label.textContent),
      queued: parseInt(document.querySelector('.queue .length').textContent.replace(',', '')),
      controls: all('.actions, .link-reach').length,
    });
    if (now === last) return;
    if (last !== '') seen.push({ ...JSON.parse(last), ms: performance.now() - since });
    [last, since] = [now, performance.now()];
    if (now !== '') return;
    observer.disconnect();
    resolve(seen);
  });
  observer.observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
}))`;

/** Starts the replay, and resolves when the page has returned to the present by itself. */
export async function watchReplay(watched: WatchedPage): Promise<readonly SeenScene[]> {
  await watched.page.evaluate(RECORD);
  await watched.press('Replay the election in slow motion');
  return watched.page.evaluate('seenScenes');
}

const namesWith = ({ nodes }: SeenScene, wanted: string, inTerm?: string): string =>
  new Intl.ListFormat('en').format(
    nodes
      .filter(
        ({ role, term }) => role === wanted && (inTerm === undefined || term === `t${inTerm}`),
      )
      .map(({ name }) => name),
  );
const leads = (scene: SeenScene, name = ''): boolean =>
  namesWith(scene, 'leader') === name && scene.headline === `${name} is the leader`;
const serves = (scene: SeenScene, name = ''): boolean =>
  leads(scene, name) && scene.writers.join() === name;
const isLeaderless = (scene: SeenScene): boolean =>
  namesWith(scene, 'leader') === '' &&
  /no leader/i.test(scene.headline) &&
  scene.writers.length === 0;
const isRunning = ({ role }: { role: string }): boolean => !/down|paused|silent/.test(role);
const sorted = (names = ''): string =>
  names
    .split(/,? and |, /)
    .sort()
    .join();

/** Each sentence, and what its picture must show. */
const CLAIMS: readonly (readonly [RegExp, (scene: SeenScene, ...parts: string[]) => boolean])[] = [
  [
    /^(\S+) was the leader of term (\d+)/,
    (scene, name, term) => serves(scene, name) && namesWith(scene, 'leader', term) === name,
  ],
  [/^(\S+) asked a follower/, serves],
  [
    /^The leader (\S+) (?:was lost|stopped)/,
    (scene, name) =>
      isLeaderless(scene) && scene.nodes.some((node) => node.name === name && !isRunning(node)),
  ],
  [/^The leader \S+ (?:lost contact|had a problem)/, isLeaderless],
  [
    /^The proxy held (\d+)/,
    (scene, count) => isLeaderless(scene) && scene.queued === Number(count),
  ],
  [/too few nodes/, isLeaderless],
  [/^(\S+) came back/, (scene, name) => namesWith(scene, 'follower').includes(name)],
  [
    /^(.+) asked for votes.* term (\d+)/,
    (scene, names, term) =>
      isLeaderless(scene) && sorted(namesWith(scene, 'candidate', term)) === sorted(names),
  ],
  [
    /^A majority voted for (\S+),/,
    (scene, name) => {
      const term = scene.nodes.find((node) => node.name === name)?.term;
      const inTerm = scene.nodes.filter((node) => node.term === term);
      return (
        leads(scene, name) && scene.writers.length === 0 && 2 * inTerm.length > scene.nodes.length
      );
    },
  ],
  [/Writes now go to (\S+)\./, serves],
];

/** A slow host only makes a sentence stay longer. */
export function findDisagreements(scenes: readonly SeenScene[]): readonly SeenScene[] {
  return scenes.filter((scene) => {
    const isTrue = CLAIMS.some(([pattern, isShown]) => {
      const match = pattern.exec(scene.sentence);
      return match !== null && isShown(scene, ...match.slice(1));
    });
    return !isTrue || scene.ms < SENTENCE_MS_MIN || scene.controls > 0;
  });
}
