/** The options of install.sh for backups: --restore and --archive. The lab tries them with the real programs. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { Host } from './host.js';

const LIST = '172.31.0.11,172.31.0.12,172.31.0.13';
const DROP_IN = 'units/relevo-archive.service.d/location.conf';
/** Its `restore` records the arguments and some variables as the identity of the node. */
const CLIENT = `import { mkdirSync, writeFileSync } from 'node:fs';
const [command, source, directory, ...options] = process.argv.slice(2);
const { NODE_ID, AWS_SECRET_ACCESS_KEY, RELEVO_USER, https_proxy } = process.env;
if (command === 'restore') {
  mkdirSync(directory, { recursive: true });
  if (source.endsWith('damaged')) process.exit(2);
  const words = [NODE_ID, source, ...options, AWS_SECRET_ACCESS_KEY, RELEVO_USER, https_proxy];
  writeFileSync(directory + '/identity.json', words.filter(Boolean).join(' '));
}`;

let host: Host;
beforeEach(() => {
  host = new Host();
  writeFileSync(host.path('opt/releases/first/lib/bin/client.mjs'), CLIENT);
  writeFileSync(
    host.path('keys'),
    '# S3\r\nRELEVO_USER=root:x\r\nhttps_proxy=p:3128\r\nexport AWS_SECRET_ACCESS_KEY="a/b="',
  );
});
afterEach(() => {
  host.close();
});

function install(options = '', expected = 0): string {
  const words = `follower ${LIST} --plaintext ${options}`.trim().split(' ');
  const { status, output } = host.run('bootstrap.sh', ...words);
  assert.equal(status, expected, output);
  return output;
}

const identity = () => host.read('data/data/identity.json');
const count = (call: RegExp) => host.calls().filter((each) => call.test(each)).length;

describe('--restore', () => {
  test('restores as this node, with the keys and the HTTP proxy for S3, and then starts it', () => {
    install(`--restore s3://b/a --at 7 --archive-env ${host.path('keys')}`);
    assert.equal(identity(), '2 s3://b/a --at 7 a/b= p:3128');
    assert.match(host.calls().join('\n'), /^chown -hR relevo:relevo [^]*^systemctl start/m);
    expect(readdirSync(host.path('data'))).toEqual(['VOLUME', 'data']);
  });

  test('a failure leaves no data, and no unit that could start an empty node', () => {
    assert.match(install('--restore s3://b/damaged', 1), /the node was not started/);
    expect(readdirSync(host.path('data'))).toEqual(['VOLUME']);
    assert.equal(count(/^systemctl (?:enable|start)/), 0);
  });

  test('replaces data only on request, on a stopped node, after a success, and keeps the old', () => {
    install('--restore s3://b/old');
    assert.match(install('--restore s3://b/new', 2), /this node has data/);
    host.replies.push({ when: /ActiveState/, out: 'activating' });
    assert.match(install('--restore s3://b/new --replace-data', 2), /this node is running/);
    host.replies.pop();
    install('--restore s3://b/damaged --replace-data', 1);
    assert.equal(identity(), '2 s3://b/old');
    const [, kept = ''] =
      /now in \S+\/(\S+)/.exec(install('--restore s3://b/new --replace-data')) ?? [];
    assert.equal(identity(), '2 s3://b/new');
    assert.equal(host.read('data', kept, 'identity.json'), '2 s3://b/old');
  });

  test('is the only way in which a node that had data takes a new volume', () => {
    install();
    assert.equal(host.run('formed.sh').status, 0);
    rmSync(host.path('data'), { recursive: true });
    mkdirSync(host.path('data/data/lost+found'), { recursive: true });
    host.replies.push({ when: /^mountpoint .*data\/data$/ });
    install('--restore s3://b/damaged', 1);
    install('', 5);
    install('--restore s3://b/a');
    expect(readdirSync(host.path('data/data'))).toEqual(['identity.json', 'lost+found']);
  });
});

test('--replace-data keeps the data of a stopped node aside, and starts it empty', () => {
  install('--restore s3://b/old');
  host.replies.push({ when: /ActiveState/, out: 'active' });
  assert.match(install('--replace-data', 2), /this node is running/);
  host.replies.pop();
  const [, kept = ''] = /now in \S+\/(\S+)/.exec(install('--replace-data')) ?? [];
  assert.equal(host.read('data', kept, 'identity.json'), '2 s3://b/old');
  assert.ok(!existsSync(host.path('data/data')));
  assert.equal(host.dotEnv('relevo-node')['CLUSTER_STATE'], 'existing');
});

test('a second run keeps a cluster name that the user has changed', () => {
  install();
  const file = 'etc/relevo-node/.env';
  writeFileSync(host.path(file), host.read(file).replace('NAME=relevo', 'NAME=relevo-2'));
  install();
  assert.equal(host.dotEnv('relevo-node')['CLUSTER_NAME'], 'relevo-2');
  assert.equal(count(/^systemctl stop/), 0);
});

test('--archive stays until it is switched off, and restarts only after a change', () => {
  const stops = () => count(/^systemctl stop relevo-archive/);
  install(`--archive s3://b/a --archive-env ${host.path('keys')}`);
  assert.equal(statSync(host.path('etc/archive.env')).mode & 0o777, 0o600);
  const before = stops();
  install();
  assert.match(
    host.read(DROP_IN) + host.read('etc/archive.env'),
    /LOCATION=s3:\/\/b\/a\n[^]*root:x/,
  );
  assert.equal(stops(), before);
  assert.match(install('--archive s3://b/other'), /it works if relevo doctor/);
  assert.equal(stops(), before + 1);
  install('--archive off');
  assert.equal(count(/^systemctl disable -q --now relevo-archive/), 1);
  assert.ok(!existsSync(host.path(DROP_IN)));
});

test('the archiver gets a user that no other service has', () => {
  install('--archive s3://b/a');
  assert.equal(count(/^useradd .* relevo-archive$/), 1);
  const units = readdirSync(host.path('units')).filter(
    (name) =>
      name.endsWith('.service') &&
      /^(User|\w*Groups?)=.*relevo-archive/m.test(host.read('units', name)),
  );
  expect(units).toEqual(['relevo-archive.service']);
  assert.match(host.read('units/relevo-archive.service'), /^User=relevo-archive$/m);
});

test('wrong options change nothing', () => {
  for (const [options, message] of [
    ['--restore', /needs a value/],
    ['--restore nowhere', /no such file or folder/],
    ['--restore s3://b/a --join', /only for the first node of a new cluster/],
    ['--at 7', /need --restore/],
    ['--archive backups', /an absolute path/],
    ['--archive s3://b/%h', /letters, digits/],
    ['--archive s3://b/a+b', /each part/],
    ['--archive s3://b//a', /each part/],
    ['--archive /home', /cannot see \/home/],
    ['--archive-env /etc/passwd', /each line must be NAME=value/],
  ] as const) {
    assert.match(install(options, 2), message);
  }
  expect(readdirSync(host.path('etc'))).toEqual([]);
});
