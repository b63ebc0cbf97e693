/** What the tests of `undo` and of its saved plans share. The node's first write has revision 2. */
import { unknownNodeState } from '#runtime/rpc/admin/admin.js';
import type { RelevoClient } from '#library/index.js';
import { splitWords } from '../prompt/shell-words.js';
import { TestWorld } from './test-world.js';

export let world: TestWorld;
export let client: RelevoClient;

/** Gives each test of the file a new `world` and `client`. */
export function useNewWorld(): void {
  beforeEach(async () => {
    world = new TestWorld();
    client = await world.connect(['memory'], {});
  });

  afterEach(() => world.close());
}

export const run = (line: string) => world.run(...splitWords(line));
/** Runs the last command that the text offers. */
export const runOffered = (text: string) => run(`${text.split(': relevo ').at(-1) ?? ''} --yes`);

/** Writes pairs such as `a=1 b=2` in one revision. */
export const write = (pairs: string) =>
  client.txn({
    success: pairs.split(' ').map((pair) => {
      const [key = '', value = ''] = pair.split('=');
      return { kind: 'put', key, value };
    }),
  });

export async function state(): Promise<string> {
  const { pairs } = await client.range({ all: true });
  return pairs.map(({ key, value }) => `${String(key)}=${String(value)}`).join(' ');
}

export function report(fields: Partial<ReturnType<typeof unknownNodeState>>): void {
  const state = { ...unknownNodeState(1, 'ada'), revision: world.node.revision, ...fields };
  const node = { state, connected: true, silentMs: 0, reads: 0, writes: 0, address: '' };
  world.cluster = { clusterId: 'memory', servedBy: 'proxy', queued: 0, nodes: [node] };
}

export const planOf = ({ err }: { err: string }): string =>
  splitWords(err.split(': relevo ').at(-1) ?? '')[2] ?? '';

export function answer(text: string, meanwhile?: () => unknown): void {
  world.ask = async () => {
    await meanwhile?.();
    return text;
  };
}
