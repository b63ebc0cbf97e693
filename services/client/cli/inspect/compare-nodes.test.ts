import { unknownNodeState } from '#runtime/rpc/admin/admin.js';
import { AdminRefused, StatusUnavailable } from '../cluster/status-client.js';
import { TestWorld, type Ran } from '../testing/test-world.js';

interface Node {
  readonly revision: number;
  /** The newest revision that it reaches while it waits. Default: any. */
  readonly reaches?: number;
  readonly data?: string;
  readonly error?: Error;
  readonly connected?: boolean;
}

function compare(...nodes: Node[]): Promise<Ran> {
  const world = new TestWorld();
  const views = nodes.map(({ connected = true }, at) => {
    const state = unknownNodeState(at, ['ada', 'bob', 'cy'][at] ?? '');
    return { state, connected, silentMs: 0, reads: 0, writes: 0, address: `host:${at}` };
  });
  world.cluster = { clusterId: 'c', servedBy: 'proxy', queued: 0, nodes: views };
  world.hashKeys = ({ node, revision }) => {
    const { revision: own = 0, reaches = Infinity, data = 'same', error } = nodes[node] ?? {};
    if (error !== undefined) return Promise.reject(error);
    const isHashed = revision > 0 && revision <= reaches;
    return Promise.resolve({
      revision: own,
      keys: 2,
      sha256: isHashed ? `${data}${revision}` : '',
    });
  };
  return world.run('inspect', '--cluster');
}

test('nodes at different revisions are compared at the highest one', async () => {
  expect(await compare({ revision: 7 }, { revision: 9 }, { revision: 8 })).toMatchObject({
    exit: 0,
    out: `NODE  ADDRESS  REVISION  KEYS  SHA256
ada   host:0   9         2     same9
bob   host:1   9         2     same9
cy    host:2   9         2     same9
equal: all 3 nodes have the same keys and values at revision 9
`,
  });
});

test('other keys at the same revision are an alarm that names the nodes', async () => {
  const { exit, out } = await compare({ revision: 9 }, { revision: 9, data: 'x' }, { revision: 9 });
  expect(exit).toBe(1);
  expect(out).toContain('at revision 9, the keys of ada and cy differ from those of bob.');
});

test.each([
  [{ revision: 3, reaches: 3 }, 'it is behind'],
  [{ revision: 9, connected: false }, 'it is unreachable'],
  [{ revision: 9, error: new StatusUnavailable('no answer') }, 'it is unreachable (no answer)'],
])('a node that cannot be compared is named, and is no alarm: %j', async (ada, why) => {
  const { exit, out } = await compare(ada, { revision: 9 }, { revision: 9 });
  expect(exit).toBe(0);
  expect(out).toContain(`ada is not compared: ${why}`);
  expect(out).toContain('equal: bob and cy have the same keys and values at revision 9');
});

test('if only one of three nodes answers, the result is unknown', async () => {
  const gone = { revision: 9, connected: false };
  const { exit, out } = await compare(gone, gone, { revision: 9 });
  expect(exit).toBe(3);
  expect(out).not.toContain('equal');
});

test('a user without the right gets the refusal once', async () => {
  const refusing = { revision: 9, error: new AdminRefused('this needs the role root') };
  expect(await compare(refusing, refusing)).toMatchObject({
    exit: 2,
    out: '',
    err: 'relevo: this needs the role root\n',
  });
});
