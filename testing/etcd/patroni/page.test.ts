/** The test runs what the page says. */
import { CONFIGURATION, configurationOf, userCommands, type Places } from './page.js';

const databases = [1, 2, 3].map((at) => ({
  name: `db-${at}`,
  address: `127.0.0.${at}`,
  folder: `/tmp/db-${at}`,
}));
const places: Places = { databases, endpoints: ['127.0.0.1:1', '127.0.0.1:2'], binaries: '/bin' };

test('the configuration differs from the example only in names, addresses and folders', () => {
  const page = CONFIGURATION.split('\n');
  const own = configurationOf({ name: 'db-2', address: '127.0.0.2', folder: '/tmp' }, places);
  const changed = own.split('\n').filter((line, at) => line !== page[at]);
  expect(own.split('\n')).toHaveLength(page.length);
  expect(changed.map((line) => line.trim())).toEqual([
    'name: db-2',
    'hosts: 127.0.0.1:1,127.0.0.1:2',
    'cacert: /tmp/etc/patroni/tls/client-ca.pem',
    'cert: /tmp/etc/patroni/tls/client.pem',
    'key: /tmp/etc/patroni/tls/client.key',
    'listen: 127.0.0.2:8008',
    'connect_address: 127.0.0.2:8008',
    'listen: 127.0.0.2:5432',
    'connect_address: 127.0.0.2:5432',
    'data_dir: /tmp/var/lib/postgresql/15/main',
    'bin_dir: /bin',
    'pgpass: /tmp/var/lib/postgresql/patroni.pgpass',
    'unix_socket_directories: /tmp/var/run/postgresql',
    '- host all all 127.0.0.0/8 scram-sha-256',
    '- host replication replicator 127.0.0.0/8 scram-sha-256',
  ]);
});

test('the page has the commands for the user of the configuration', () => {
  expect(CONFIGURATION).toContain('username: patroni\n  password: SECRET-RELEVO\n');
  expect(userCommands()).toMatch(/^relevo user add patroni SECRET-RELEVO\n/);
});
