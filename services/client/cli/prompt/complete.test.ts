import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { Completer } from './complete.js';
import { Connections } from '../connections.js';
import { settingsForEndpoints } from '../settings.js';
import { TestWorld } from '../testing/test-world.js';
import { loadCommands } from '../commands/index.js';
import type { Service } from '../cluster/services.js';

const COMMANDS = await loadCommands();

let world: TestWorld;
let completer: Completer;

beforeEach(async () => {
  world = new TestWorld();
  completer = new Completer(
    COMMANDS,
    new Connections(world),
    settingsForEndpoints(['127.0.0.1:1'], world),
  );
  for (const key of ['apple', 'apricot', 'a pear', 'banana']) await world.run('set', key, '1');
});

afterEach(() => world.close());

const offered = async (line: string): Promise<readonly string[]> =>
  (await completer.complete(line))[0];

describe('completion at the prompt', () => {
  test('offers commands at the beginning, and ends a whole word with a blank', async () => {
    expect(await offered('c')).toEqual([
      'cas',
      'cluster',
      'cat',
      'completion',
      'certs',
      'cut',
      'campaign',
      'clear',
    ]);
    expect(await offered('clu')).toEqual(['cluster ']);
    expect(await offered('relevo clu')).toEqual(['cluster ']);
    expect(await offered('help sta')).toEqual(['start ']);
  });

  test.each(['get', 'set', 'put', 'del', 'cas', 'ls', 'history', 'watch'])(
    'offers keys after %s',
    async (command) => {
      expect(await offered(`${command} ap`)).toEqual(['apple', 'apricot']);
      expect(await offered(`${command} b`)).toEqual(['banana ']);
    },
  );

  test('quotes keys that need it, and offers none for a value', async () => {
    expect(await offered('get a')).toEqual(["'a pear'", 'apple', 'apricot']);
    expect(await offered("get 'b")).toEqual(["'banana' "]);
    expect(await offered('set apple ap')).toEqual([]);
  });

  test('offers the nodes of the launcher, and not those that the proxy reports', async () => {
    const all = ['ada', 'bob', 'cy'].map((name, id): Service => {
      const state = name === 'bob' ? 'running' : 'stopped';
      return {
        name,
        aliases: [],
        address: '',
        state,
        pid: null,
        node: { id, dataDirectory: null },
      };
    });
    const unused = () => Promise.reject(new Error('completion does not call this'));
    const settings = settingsForEndpoints(['127.0.0.1:1'], world);
    completer = new Completer(COMMANDS, new Connections(world), settings, {
      services: () => ({ all, leader: unused }),
      run: unused,
    });
    expect(await offered('start ')).toEqual(['ada', 'cy', 'all']);
    expect(await offered('get a --via b')).toEqual(['bob ']);
    expect(await offered('start c')).toEqual(['cy ']);
  });

  test('offers the nodes that the proxy knows, and the leader', async () => {
    world.cluster = {
      clusterId: 'c',
      servedBy: 'proxy',
      queued: 0,
      nodes: [
        {
          connected: true,
          silentMs: 0,
          reads: 0,
          writes: 0,
          address: '127.0.0.1:6787',
          state: {
            nodeId: 6787,
            name: 'ada',
            role: NodeRole.NODE_ROLE_LEADER,
            term: 1,
            leader: 6787,
            lastIndex: 1,
            commitIndex: 1,
            appliedIndex: 1,
            snapshotIndex: 0,
            revision: 1,
            problem: '',
            problemText: '',
            incarnation: 'x',
            address: '127.0.0.1:6787',
            dataDirectory: '/nowhere',
            processId: 1,
            voters: 1,
            members: '',
            release: '0.1.0',
            dataBytes: 0,
            dataLimitBytes: 0,
            authEnabled: false,
          },
        },
      ],
    };
    expect(await offered('files ')).toEqual(['leader', 'follower', 'ada']);
  });

  test("offers flags, the command's own too, and their values", async () => {
    expect(await offered('get --m')).toEqual(['--min-rev ']);
    expect(await offered('ls --k')).toEqual(['--key', '--key64', '--keys']);
    expect(await offered('set --m')).toEqual([]);
    expect(await offered('get -o nd')).toEqual(['ndjson ']);
    expect(await offered('--output ')).toEqual(['table', 'json', 'ndjson', 'raw']);
    expect(await offered('get apple --consistency st')).toEqual(['stale ']);
    expect(await offered('del --prefix ap')).toEqual(['apple', 'apricot']);
    expect(await offered('-o json get ban')).toEqual(['banana ']);
  });
});
