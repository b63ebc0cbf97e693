import { explainFailedConnection, type Destination } from './connection-cause.js';
import { isPublicAddress } from './public-address.js';

const PEER: Destination = { kind: 'node', host: '172.31.0.12', port: 16787, otherPort: 6787 };
const PROXY: Destination = { kind: 'proxy', host: 'fd00::14', port: 2379, otherPort: null };

test.each([
  [
    PEER,
    'silent',
    'open',
    true,
    /^172.31.0.12:16787 does not answer, but port 6787 .* drops TCP port 16787/,
  ],
  [PEER, 'silent', 'refused', true, /drops TCP port 16787: allow it$/],
  [PEER, 'no-route', 'open', true, /drops TCP port 16787: allow it$/],
  [
    PEER,
    'silent',
    'silent',
    false,
    /host is down, .* ports 16787 and 6787, or the address in NODES/,
  ],
  [PEER, 'no-route', 'no-route', false, /^there is no route to 172.31.0.12:16787/],
  [PEER, 'refused', 'refused', false, /^nothing listens at .* Start the node/],
  [PEER, 'refused', 'open', true, /but the node runs.* Remove PORT/],
  [PEER, 'no-name', null, false, /does not resolve/],
  [{ ...PEER, host: '3.80.1.2' }, 'silent', 'silent', true, /3.80.1.2 is a public address/],
  [
    PROXY,
    'silent',
    null,
    false,
    /^\[fd00::14\]:2379 .* port 2379, or the address in RELEVO_ENDPOINTS/,
  ],
  [PROXY, 'refused', null, false, /Start the proxy.* PROXY_HOST/],
] as const)('%j is %s, and its other port %s', (to, state, other, isMisconfigured, text) => {
  expect(explainFailedConnection(to, state, other)).toEqual({
    isMisconfigured,
    text: expect.stringMatching(text) as string,
  });
});

test('only IPv4 addresses outside the private ranges are public', () => {
  const open = ['3.80.1.2', '172.15.0.1', '172.32.0.1', '100.128.0.1', '192.169.0.1', '101.0.0.1'];
  const closed = ['10.0.0.1', '172.16.0.1', '172.31.9.9', '100.64.0.1', '192.168.0.1', '127.0.0.2'];
  expect([...open, ...closed, '0.0.0.0', 'ada', '::1'].filter(isPublicAddress)).toEqual(open);
});
