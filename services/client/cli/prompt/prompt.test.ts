import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { RelevoError } from '#library/index.js';
import { Prompt } from './prompt.js';
import { settingsForEndpoints } from '../settings.js';
import { TestWorld } from '../testing/test-world.js';
import { readHistory } from './history.js';
import { ExitCode } from '../exit-code.js';
import { loadCommands } from '../commands/index.js';
import type { Command } from '../command.js';

const COMMANDS = await loadCommands();

const ENTER = '\r';
const CTRL_C = '\x03';
const CTRL_D = '\x04';
const TAB = '\t';

/** A prompt at a keyboard, and what stands on its screen. */
class Desk {
  readonly world = new TestWorld();
  readonly prompt: Prompt;
  readonly ended: Promise<ExitCode>;
  readonly #input = new PassThrough();
  #screen = '';

  constructor(folder: string, more: readonly Command[] = [], variables = {}) {
    this.world.isTerminal = true;
    this.world.environment = { NO_COLOR: '1', ...variables };
    const output = new PassThrough();
    output.on('data', (data: Buffer) => {
      this.#screen += data.toString('utf8');
    });
    const show = (data: string | Uint8Array): void => {
      this.#screen += Buffer.from(data as string).toString('utf8');
    };
    const shown = { write: show, isTerminal: true, columns: 80 };
    const { command, version, environment, directory, userDirectory: stood } = this.world;
    const { openStatus } = this.world;
    const connect: TestWorld['connect'] = (...args) => this.world.connect(...args);
    const world = {
      command,
      version,
      environment,
      directory,
      userDirectory: stood,
      planDirectory: '/nowhere',
      connect,
      openStatus,
      stdout: shown,
      stderr: shown,
      openInput: () => this.world.openInput(),
      now: () => this.world.now(),
    };
    this.prompt = new Prompt({
      cli: world,
      settings: settingsForEndpoints(['127.0.0.1:1'], world),
      commands: [...COMMANDS, ...more],
      historyFile: join(folder, 'history'),
      input: this.#input,
      output,
    });
    this.ended = this.prompt.run();
  }

  /** Types, and waits until the screen shows `expected` behind what stood there. */
  async type(keys: string, expected: string): Promise<string> {
    const before = this.#screen.length;
    this.#input.write(keys);
    return this.shows(expected, before);
  }

  async shows(expected: string, from = 0): Promise<string> {
    while (!this.#screen.slice(from).includes(expected)) {
      await new Promise((resolve) => setImmediate(resolve));
    }
    return this.#screen.slice(from);
  }
}

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-prompt-'));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

describe('the prompt', () => {
  test('takes set 1 1 and get 1, over one connection, and ends with Ctrl+D', async () => {
    const desk = new Desk(folder);
    await desk.shows('relevo> ');

    await desk.type(`set 1 1${ENTER}`, 'OK rev 2');
    await desk.shows('relevo> ');
    expect(await desk.type(`get 1${ENTER}`, 'relevo> ')).toContain('1 (from node 1)\n');
    expect(await desk.type(`get 2${ENTER}`, 'relevo> ')).toContain('no such key: 2');

    await desk.type(CTRL_D, '');
    expect(await desk.ended).toBe(ExitCode.ok);
    expect(desk.world.dialled).toHaveLength(1);
    expect(readHistory(join(folder, 'history'))).toEqual(['get 2', 'get 1', 'set 1 1']);
  });

  test('a line that was begun while a command ran continues at its end', async () => {
    const desk = new Desk(folder);
    await desk.shows('relevo> ');

    await desk.type(`set 1 1${ENTER}ge`, 'relevo> ge');
    await desk.type(`t 1${ENTER}`, 'relevo> ');

    expect(readHistory(join(folder, 'history'))).toEqual(['get 1', 'set 1 1']);
    desk.prompt.close();
    await desk.ended;
  });

  test('shows who leads, in which term', async () => {
    const desk = new Desk(folder);
    await desk.shows('relevo> ');
    desk.world.cluster = {
      clusterId: 'c',
      servedBy: 'proxy',
      queued: 0,
      nodes: [leader('ada', 3)],
    };

    expect(await desk.type(ENTER, 'relevo[ada★ t3]> ')).toContain('ada★ t3');

    desk.prompt.close();
    await desk.ended;
  });

  test('Ctrl+C ends what runs, then clears what is typed, then ends the prompt', async () => {
    const desk = new Desk(folder);
    await desk.shows('relevo> ');
    await desk.type(`watch${ENTER}`, 'changes after rev 1');

    await desk.type(CTRL_C, 'relevo> ');
    await desk.type('set half', 'set half');
    await desk.type(CTRL_C, '^C');
    await desk.type(`get${ENTER}`, 'missing required argument');
    await desk.shows('relevo> ');
    await desk.type(CTRL_C, '');

    expect(await desk.ended).toBe(ExitCode.ok);
    expect(desk.world.node.revision).toBe(1);
  });

  test('completes commands, and keys by their beginning', async () => {
    const desk = new Desk(folder);
    await desk.shows('relevo> ');
    await desk.type(`set apple 1${ENTER}`, 'OK rev 2');

    await desk.type(`clu${TAB}`, 'cluster');
    await desk.type(CTRL_C, '^C');
    expect(await desk.type(`get app${TAB}`, 'get apple')).toContain('get apple');

    desk.prompt.close();
    await desk.ended;
  });

  test('runs the commands of its options, and continues after one throws', async () => {
    const broken: Command = {
      name: 'break',
      usage: '<node>',
      summary: 'end a node',
      completes: 'node',
      run: () => Promise.reject(new Error('a mistake of ours')),
    };
    const desk = new Desk(folder, [broken]);
    await desk.shows('relevo> ');

    await desk.type(`break ada${ENTER}`, 'a mistake of ours');
    expect(await desk.type(`help${ENTER}`, 'type exit')).toContain('  set city Rome ');
    expect(await desk.type(`help more${ENTER}`, 'exit codes')).toContain('  certs DIRECTORY ');
    expect(await desk.type(`help all${ENTER}`, 'Exit codes')).toContain('break <node>');
    await desk.type(`exit${ENTER}`, '');

    expect(await desk.ended).toBe(ExitCode.ok);
  });

  test('remembers its lines for the next one', async () => {
    const desk = new Desk(folder);
    await desk.shows('relevo> ');
    await desk.type(`set 1 1${ENTER}`, 'OK rev 2');
    await desk.type(`exit${ENTER}`, '');
    await desk.ended;

    const next = new Desk(folder);
    await next.shows('relevo> ');
    await next.type('\x1b[A', 'exit');
    expect(await next.type('\x1b[A', 'set 1 1')).toContain('set 1 1');
    next.prompt.close();
    await next.ended;
  });

  test('- as a value is refused, because the commands come from standard input', async () => {
    const desk = new Desk(folder);
    await desk.shows('relevo> ');

    expect(await desk.type(`set 1 -${ENTER}`, 'cannot be used here')).toContain(
      'cannot be used here',
    );

    desk.prompt.close();
    await desk.ended;
  });
});

function leader(name: string, term: number) {
  return {
    connected: true,
    silentMs: 0,
    reads: 0,
    writes: 0,
    address: '127.0.0.1:6787',
    state: {
      nodeId: 6787,
      name,
      role: NodeRole.NODE_ROLE_LEADER,
      term,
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
  };
}

test('a command asks at the prompt, and Ctrl+C ends only its question', async () => {
  const desk = new Desk(folder);
  await desk.type(`set a 1${ENTER}`, 'OK');
  await desk.type(`del --prefix a${ENTER}`, 'Delete 1 key? [y/N]');
  await desk.type(CTRL_C, 'relevo> ');
  await desk.type(`del --prefix a${ENTER}`, 'Delete 1 key? [y/N]');
  expect(await desk.type(`y${ENTER}`, 'To undo')).toContain('deleted 1');
  desk.prompt.close();
  await desk.ended;
  expect(readHistory(join(folder, 'history'))).toEqual(['del --prefix a', 'set a 1']);
});

describe('the login of the prompt', () => {
  const whoami: Command = {
    name: 'whoami',
    usage: '',
    summary: 'show the login',
    run({ print, settings: { user } }) {
      print.line(`login ${user === null ? 'none' : `${user.name}:${user.password}`}.`);
      return Promise.resolve(ExitCode.ok);
    },
  };

  test.each([
    ['', 'auth enable a', 'root:a'],
    ['', 'get k --user ada:a', 'ada:a'],
    ['', 'get k --user ada:wrong', 'none'],
    ['', 'get k --user ada:a --endpoints 127.0.0.1:2', 'none'],
    ['ada:a', 'get k --user root:b', 'ada:a'],
    ['ada:a', 'user password ada b', 'ada:b'],
    ['', 'user password ada b --user root:a', 'root:a'],
  ])('begins as %j, and after %j it is %s', async (atStart, line, expected) => {
    const desk = new Desk(folder, [whoami], { RELEVO_USER: atStart });
    const { connect } = desk.world;
    // The node in memory cannot check passwords.
    desk.world.connect = async (endpoints, { user, ...options }) => {
      if (user?.password === 'wrong') throw new RelevoError('login-failed', 'refused', 'wrong');
      const client = await connect(endpoints, options);
      client.auth.enable = () => Promise.resolve();
      client.auth.setPassword = () => Promise.resolve();
      return Object.defineProperty(client, 'token', { value: user?.name });
    };

    const screen = await desk.type(`${line}${ENTER}whoami${ENTER}`, 'login ');
    desk.prompt.close();
    await desk.ended;
    expect(screen).toContain(`login ${expected}.`);
  });

  test('needs no variable', async () => {
    const desk = new Desk(folder);
    const admin = await desk.world.connect(['127.0.0.1:2379'], {});
    await admin.auth.addUser('root', null);
    await admin.close();
    const lines = ['auth enable', 'get a', ''];
    const screen = await desk.type(lines.join(ENTER), 'relevo: ');
    desk.prompt.close();
    await desk.ended;
    expect(screen).toContain('add --user NAME once, and the prompt keeps that login');
  });
});
