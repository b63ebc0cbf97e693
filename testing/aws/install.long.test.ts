/** install.sh on a host in a folder: its arguments, the artefact, Node.js, a second run, and removal. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import process from 'node:process';
import { Host } from './host.js';

const LIST = '172.31.0.11,172.31.0.12,172.31.0.13';
const NODES = '1=172.31.0.11:6787,2=172.31.0.12:6787,3=172.31.0.13:6787';
/** Only root can give a file to another user. */
const rootTest = process.getuid?.() === 0 ? test : test.skip;

let host: Host;
let artefact: { readonly file: string; readonly sum: string };
beforeEach(() => {
  host = new Host();
  artefact = host.artefact('0.1.0');
});
afterEach(() => {
  host.close();
});

const install = (words: string) => host.install(...words.split(' '));

function expectSuccess(words: string): string {
  const { status, output } = install(words);
  assert.equal(status, 0, output);
  return output;
}

const stops = () => host.calls().filter((call) => call.startsWith('systemctl stop')).length;

/** The folder of a node. Only server.pem is a real certificate. */
function certificates(address: string): string {
  const folder = host.path(address);
  mkdirSync(folder);
  const names = 'client-ca.pem client.pem client.key peer-ca.pem peer.pem peer.key';
  for (const name of names.split(' ')) writeFileSync(`${folder}/${name}`, 'PEM\n');
  const words = `req -x509 -newkey ed25519 -nodes -subj /CN=node -addext subjectAltName=IP:${address} -keyout server.key -out server.pem`;
  execFileSync('openssl', words.split(' '), { cwd: folder, stdio: 'ignore' });
  return folder;
}

describe('one command', () => {
  test('installs a node, which finds its id and name from its own address', () => {
    assert.match(expectSuccess(`follower ${LIST} --plaintext`), /bob is healthy/);
    const {
      NODES: nodes,
      NODE_ID,
      NODE_NAME,
      CLUSTER_STATE,
      PLAINTEXT,
    } = host.dotEnv('relevo-node');
    expect([nodes, NODE_ID, NODE_NAME, CLUSTER_STATE, PLAINTEXT]).toEqual([
      NODES,
      '2',
      'bob',
      'new',
      'all',
    ]);
  });

  test('a node that joins takes its id from the list, and never forms a cluster', () => {
    const list = '2=172.31.0.22:6787,4=172.31.0.12:6787';
    expectSuccess(`follower ${list} --join --plaintext`);
    expectSuccess(`follower ${list} --plaintext`);
    const { NODE_ID, NODE_NAME, CLUSTER_STATE } = host.dotEnv('relevo-node');
    expect([NODE_ID, NODE_NAME, CLUSTER_STATE]).toEqual(['4', 'dee', 'existing']);
  });

  test('a node that has lost its data starts only with --join, and forms no cluster', () => {
    expectSuccess(`follower ${LIST} --plaintext`);
    assert.equal(host.run('formed.sh').status, 0);
    mkdirSync(host.path('data/data'), { recursive: true });
    writeFileSync(host.path('data/data/identity.json'), '{}');
    // While the data is there, the option does not allow a later loss.
    expectSuccess(`follower ${LIST} --join --plaintext`);
    rmSync(host.path('data'), { recursive: true });
    assert.equal(install(`follower ${LIST} --plaintext`).status, 5);
    expectSuccess(`follower ${LIST} --join --plaintext`);
    assert.equal(host.dotEnv('relevo-node')['CLUSTER_STATE'], 'existing');
  });

  test('only --moved confirms a new address, and only for a node with data', () => {
    assert.match(install(`follower ${LIST} --moved --plaintext`).output, /--moved needs the data/);
    expectSuccess(`follower ${LIST} --plaintext`);
    assert.equal(host.dotEnv('relevo-node')['MOVED_TO'], undefined);
    mkdirSync(host.path('data/data'), { recursive: true });
    writeFileSync(host.path('data/data/identity.json'), '{}');
    expectSuccess(`follower ${LIST} --moved --plaintext`);
    expectSuccess(`follower ${LIST.replace('.12', '.12:7000')} --plaintext`);
    assert.equal(host.dotEnv('relevo-node')['MOVED_TO'], '172.31.0.12:6787');
  });

  test('a proxy gets a token that other users cannot read, and that is not printed', () => {
    const output = expectSuccess(`proxy ${LIST} --plaintext`);
    const { DASHBOARD_TOKEN: token = '' } = host.dotEnv('relevo-proxy');
    assert.match(token, /^[0-9a-f]{48}$/);
    assert.ok(!output.includes(token));
    assert.equal(statSync(host.path('etc/relevo-proxy/.env')).mode & 0o007, 0);
  });

  test('a client gets the addresses of the proxies', () => {
    expectSuccess('client 172.31.0.14,proxy.example:2380 --plaintext');
    assert.match(
      host.read('etc/client.env'),
      /^RELEVO_ENDPOINTS=172.31.0.14:2379,proxy.example:2380$/m,
    );
  });

  test('a client whose proxy does not answer is warned', () => {
    assert.doesNotMatch(expectSuccess('client 172.31.0.14 --plaintext'), /WARNING/);
    host.replies.push({ when: /^timeout /, status: 124 });
    assert.match(
      expectSuccess('client 172.31.0.14 --plaintext'),
      /no proxy answers at 172.31.0.14:2379/,
    );
  });

  test('certificates are copied, and only the service can read them', () => {
    expectSuccess(`follower ${LIST} --certificates=${certificates('172.31.0.12')}`);
    assert.equal(host.dotEnv('relevo-node')['TLS_DIR'], host.path('etc/tls'));
    assert.equal(statSync(host.path('etc/tls/peer.key')).mode & 0o777, 0o640);
  });

  test('the same certificates again leave their folder alone, and new ones replace them', () => {
    const own = certificates('172.31.0.12');
    const changedAt = () => statSync(host.path('etc/tls')).mtimeMs;
    expectSuccess(`follower ${LIST} --certificates ${own}`);
    const before = changedAt();
    expectSuccess(`follower ${LIST} --certificates ${own}`);
    assert.equal(changedAt(), before);
    writeFileSync(`${own}/peer.pem`, 'renewed\n');
    expectSuccess(`follower ${LIST} --certificates ${own}`);
    expect([host.read('etc/tls/peer.pem'), stops()]).toEqual(['renewed\n', 0]);
  });

  test('certificates of another host or role do not replace those that work', () => {
    const own = certificates('172.31.0.12');
    expectSuccess(`follower ${LIST} --certificates ${own}`);
    const before = host.read('etc/tls/server.pem');
    const other = install(`follower ${LIST} --certificates ${certificates('172.31.0.11')}`);
    assert.match(other.output, /they are not for 172.31.0.12/);
    rmSync(`${own}/peer.pem`);
    assert.match(install(`follower ${LIST} --certificates ${own}`).output, /there is no peer.pem/);
    assert.equal(host.read('etc/tls/server.pem'), before);
  });

  test('a node that the others refuse says why', () => {
    host.replies.push(
      { when: /^curl .*readyz/, status: 22 },
      { when: /^journalctl/, out: '12:00:00.123 bob: WARN is refused by cy: its disk was wiped' },
    );
    const output = expectSuccess(`follower ${LIST} --plaintext`);
    assert.match(output, /bob is refused by cy: its disk was wiped\n/);
    assert.doesNotMatch(output, /waits for a majority/);
  });

  test('a node whose list has only its own address is warned', () => {
    assert.match(expectSuccess('leader 172.31.0.12 --plaintext'), /forms a cluster alone/);
    assert.doesNotMatch(expectSuccess('leader 172.31.0.12,172.31.0.13 --plaintext'), /WARNING/);
  });

  test('the first node does not wait for the others', () => {
    host.replies.push({ when: /^curl .*readyz/, status: 22 });
    assert.match(expectSuccess(`leader ${LIST} --plaintext`), /waits for a majority of the nodes/);
  });

  test('a service that does not start fails it, with the end of the log', () => {
    host.replies.push(
      { when: /^curl .*livez/, status: 7 },
      { when: /^journalctl/, out: 'the port is in use' },
    );
    const { status, output } = install(`leader ${LIST} --plaintext`);
    assert.equal(status, 6);
    assert.match(output, /the port is in use\n.*bob did not start/);
  });
});

describe('wrong arguments change nothing', () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['master', /unknown command 'master'/],
    ['leader --plaintext', /the private addresses are missing/],
    [
      'leader 172.31.0.300 --fast',
      /unknown option --fast\n.*choose one.*\n.*'172.31.0.300' is not an address/,
    ],
    [
      'leader 3.120.0.11,3.120.0.12 --plaintext',
      /does not contain this host, whose address is 172.31.0.12/,
    ],
    ['leader 172.31.0.12,172.31.0.12 --plaintext', /is in the list twice/],
    [
      'leader 172.31.0.11, 172.31.0.12 --plaintext',
      /separate addresses with commas, without spaces/,
    ],
    ['proxy a;reboot --plaintext', /is not an address/],
    [`leader ${LIST} --certificates nowhere`, /there is no client-ca.pem/],
    [`leader ${LIST} --plaintext --artefact`, /--artefact needs a value/],
    [`leader ${LIST} --plaintext --artefact https://a.example/r.tgz`, /needs --sha256/],
  ];
  for (const [words, message] of cases) {
    test(words, () => {
      const { status, output } = install(words);
      assert.equal(status, 2, output);
      assert.match(output, message);
      expect(readdirSync(host.path('etc'))).toEqual([]);
    });
  }
});

describe('a second run', () => {
  test('keeps the token and the user’s own settings, and restarts nothing', () => {
    expectSuccess(`proxy ${LIST} --plaintext`);
    appendFileSync(host.path('etc/relevo-proxy/.env'), 'LOG_LEVEL=debug\n');
    const before = host.read('etc/relevo-proxy/.env');
    expectSuccess(`proxy ${LIST} --plaintext`);
    assert.equal(host.read('etc/relevo-proxy/.env'), before);
    assert.equal(stops(), 0);
  });

  test('switches TLS off only with --disable-tls, and says how to keep it', () => {
    expectSuccess(`proxy ${LIST} --certificates ${certificates('172.31.0.12')}`);
    const files = () =>
      ['instance.conf', 'relevo-proxy/.env', 'tls/server.pem'].map((name) =>
        host.read('etc', name),
      );
    const before = files();
    const { status, output } = install(`proxy ${LIST} --plaintext --archive s3://b/a`);
    assert.equal(status, 2);
    const [advice] = /--certificates \S+/.exec(output) ?? assert.fail(output);
    assert.equal(install(`proxy ${LIST} ${advice} --disable-tls`).status, 2);
    expectSuccess(`proxy ${LIST} ${advice}`);
    expect([files(), stops()]).toEqual([before, 0]);
    expectSuccess(`proxy ${LIST} --plaintext --disable-tls`);
    expect([host.dotEnv('relevo-proxy')['TLS_DIR'], stops()]).toEqual([undefined, 1]);
  });

  test('with a corrected list restarts the service', () => {
    expectSuccess('follower 172.31.0.99,172.31.0.12,172.31.0.13 --plaintext');
    expectSuccess(`follower ${LIST} --plaintext`);
    assert.equal(host.dotEnv('relevo-node')['NODES'], NODES);
    assert.equal(stops(), 1);
  });

  test('never gives the data of one node to another id, nor changes the role or the artefact', () => {
    expectSuccess(`follower ${LIST} --plaintext`);
    const before = host.read('etc/instance.conf');
    assert.match(
      install('follower 172.31.0.12,172.31.0.11 --plaintext').output,
      /has the data of node 2/,
    );
    assert.match(install(`proxy ${LIST} --plaintext`).output, /already a follower/);
    host.artefact('0.10.0');
    assert.match(
      install(`follower ${LIST} --plaintext`).output,
      /first run: sudo bash install.sh upgrade/,
    );
    assert.equal(host.read('etc/instance.conf'), before);
  });
});

describe('after an interruption', () => {
  test('the next run restarts a service whose settings were already written', () => {
    expectSuccess('follower 172.31.0.99,172.31.0.12,172.31.0.13 --plaintext');
    host.replies.push({ when: /^systemctl daemon-reload/, status: 1 });
    assert.equal(install(`follower ${LIST} --plaintext`).status, 1);
    host.replies.pop();
    expectSuccess(`follower ${LIST} --plaintext`);
    expectSuccess(`follower ${LIST} --plaintext`);
    assert.equal(stops(), 1);
  });

  test('no file is empty: each is on the disk before it gets its name, and all before the start', () => {
    expectSuccess(`follower ${LIST} --plaintext`);
    assert.match(
      host.calls().join('\n'),
      /^sync -f \S+unpacking-[^]*^sync \S+instance.conf.new$[^]*^sync \S+\.env.new$[^]*^systemctl enable[^]*^sync -f [^]*^systemctl start/m,
    );
  });

  test('an empty marker does not make the data that of another node', () => {
    mkdirSync(host.path('data'));
    writeFileSync(host.path('data/VOLUME'), '');
    expectSuccess(`follower ${LIST} --plaintext`);
    assert.equal(host.read('data/VOLUME'), 'node=2\n');
  });
});

test('root does not write through a link that the service left in place of the marker', () => {
  mkdirSync(host.path('data'));
  host.link('data/VOLUME', host.path('elsewhere'));
  expectSuccess(`follower ${LIST} --plaintext`);
  assert.ok(!existsSync(host.path('elsewhere')));
});

test('the command relevo gives passwords and values to root, but not to sudo, which logs them', () => {
  expectSuccess('client 172.31.0.14 --plaintext');
  appendFileSync(host.path('etc/client.env'), `TLS_DIR=${host.path('unreadable')}\n`);
  writeFileSync(
    host.path('opt/current/lib/bin/client.mjs'),
    'console.log(process.env.RELEVO_USER, process.argv.slice(2).join())',
  );
  host.command('id', '#!/bin/sh\necho "${AS:-1000}"\n');
  host.command('sudo', '#!/bin/sh\necho "$@" >"$HOST_ROOT/log"\nAS=0 env -u RELEVO_USER "$@"\n');
  const { output } = host.functions('RELEVO_USER=alice:secret relevo set "a b" "" =');
  assert.equal(output, 'alice:secret set,a b,,=\n');
  assert.match(host.read('log'), /^-- \S+ --caller=\d+\n$/);
});

test.each([
  [`follower ${LIST}`, true],
  ['client 172.31.0.14', false],
])('with %s, the command relevo is killed first when memory runs out: %s', (role, isFirst) => {
  expectSuccess(`${role} --plaintext`);
  writeFileSync(
    host.path('opt/current/lib/bin/client.mjs'),
    "console.log(Number((await import('node:fs')).readFileSync('/proc/self/oom_score_adj')))",
  );
  const own = readFileSync('/proc/self/oom_score_adj', 'utf8');
  assert.equal(host.functions('relevo inspect').output, isFirst ? '1000\n' : own);
});

test('the service becomes the owner of its files again', () => {
  expectSuccess(`follower ${LIST} --plaintext`);
  assert.ok(host.calls().includes(`chown -fhR relevo:relevo ${host.path('data')}`));
});

test('a full disk does not leave an empty command, which would always succeed', () => {
  expectSuccess('client 172.31.0.14 --plaintext');
  const before = host.read('commands/relevo');
  const release = '"$(readlink -f "$RELEVO_HOME/current")"';
  assert.notEqual(
    host.functions(`ROLE=client; ulimit -c 0 -f 0; use_release ${release}`).status,
    0,
  );
  assert.equal(host.read('commands/relevo'), before);
});

describe('the artefact', () => {
  const expectNeedsChecksum = (why: RegExp): void => {
    const { status, output } = install('client 172.31.0.14 --plaintext');
    assert.equal(status, 2);
    assert.match(output, why);
    expect(readdirSync(host.path('opt/releases'))).toEqual(['first']);
    expectSuccess(`client 172.31.0.14 --plaintext --sha256 ${artefact.sum}`);
  };

  for (const name of ['relevo-0.1.0.tgz', 'relevo-0.1.0.tgz.sha256', '.']) {
    test(`needs its checksum if every user can change ${name}`, () => {
      chmodSync(host.path(name), 0o777);
      expectNeedsChecksum(/every user can change/);
    });

    rootTest(`needs its checksum if another user owns ${name}`, () => {
      chownSync(host.path(name), 4_321, 4_321);
      expectNeedsChecksum(/belongs to another user/);
    });
  }

  test('of the user is accepted in a folder like /tmp', () => {
    chmodSync(host.root, 0o1777);
    expectSuccess('client 172.31.0.14 --plaintext');
  });

  test('that was damaged on its way is refused', () => {
    appendFileSync(artefact.file, 'more');
    const { status, output } = install(`follower ${LIST} --plaintext`);
    assert.equal(status, 1);
    assert.match(output, /wrong SHA-256 checksum/);
  });

  test('from a URL that fails is named without its signature', () => {
    host.replies.push({ when: /^curl .*a.example/, status: 22 });
    const { output } = install(
      `client 172.31.0.14 --plaintext --artefact https://a.example/r.tgz?secret --sha256 ${artefact.sum}`,
    );
    assert.equal(output, 'relevo: cannot get the artefact from https://a.example/r.tgz\n');
  });
});

describe('Node.js', () => {
  const NAME = 'node-v24.1.0-linux-arm64';

  /** An Arm host whose Node.js is too old, and a site that has a newer one. */
  function offer(sum: (right: string) => string): void {
    host.command('node', '#!/bin/sh\necho v18.19.0\n');
    host.command('uname', '#!/bin/sh\necho aarch64\n');
    host.command(`${NAME}/bin/node`, '#!/bin/sh\necho v24.1.0\n');
    const file = host.path(`${NAME}.tar.gz`);
    execFileSync('tar', ['-czf', file, '-C', host.path('commands'), NAME]);
    const right = createHash('sha256').update(readFileSync(file)).digest('hex');
    const other = `${'0'.repeat(64)}  node-v24.1.0-linux-x64.tar.gz`;
    writeFileSync(host.path('SHASUMS256.txt'), `${other}\n${sum(right)}  ${NAME}.tar.gz\n`);
    const curl =
      'file=$HOST_ROOT/$(basename "${@: -1}"); if [[ ${@: -3:1} == -o ]]; then cp "$file" "${@: -2:1}"; else cat "$file"; fi';
    host.command('curl', `#!/usr/bin/env bash\n${curl}\n`);
  }

  test('that is too old is replaced by the download for this processor', () => {
    offer((right) => right);
    expectSuccess('client 172.31.0.14 --plaintext');
    assert.equal(execFileSync(host.path('opt/node')).toString(), 'v24.1.0\n');
  });

  test('from dnf waits for the lock of rpm, but not for a package that does not exist', () => {
    host.replies.push(
      { when: /^dnf .* missing/, status: 1 },
      { when: /^dnf install/, status: 1, isFirstError: true },
    );
    assert.equal(host.functions('install_package missing || install_package other').status, 0);
    expect(host.calls().filter((call) => call.includes('install'))).toEqual([
      'dnf install -q -y other',
      'dnf install -q -y other',
    ]);
  });

  test('with a wrong checksum is not installed', () => {
    offer(() => 'a'.repeat(64));
    assert.match(install('client 172.31.0.14 --plaintext').output, /wrong SHA-256 checksum/);
    assert.ok(!existsSync(host.path('opt/node')));
  });
});

test('remove keeps the data, until --delete-data', () => {
  expectSuccess(`follower ${LIST} --plaintext`);
  assert.match(expectSuccess('remove'), /Its data is still in/);
  expect(
    ['opt', 'etc', 'commands/relevo', 'data'].map((path) => existsSync(host.path(path))),
  ).toEqual([false, false, false, true]);
  expect(readdirSync(host.path('units'))).toEqual([]);
  expectSuccess('remove --delete-data');
  expect(['opt', 'data'].map((path) => existsSync(host.path(path)))).toEqual([false, false]);
});
