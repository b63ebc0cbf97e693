import { isBackingOff, linksOf, parseSockets } from './connections.js';

const sockets = parseSockets(`
  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0B004D0A:1A83 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 101
   1: 0B004D0A:1A83 0C004D0A:9000 01 00000000:00000000 00:00000000 00000000     0        0 102
   2: 0C004D0A:9000 0B004D0A:1A83 01 00000040:00000000 01:00000050 00000003     0        0 103
   3: 0D004D0A:9001 0B004D0A:1A83 01 00000000:00000000 00:00000000 00000000     0        0 104
   4: 0E004D0A:9002 0B004D0A:1A83 02 00000001:00000000 01:00000064 00000000     0        0 105
   5: 0E004D0A:9003 0B004D0A:1A83 04 00000001:00000000 01:00000064 00000004     0        0 0
`);

test('a socket backs off while it connects or retransmits, unless it was closed', () => {
  expect(sockets.map(isBackingOff)).toEqual([false, false, true, false, true, false]);
});

test('a connection that only one end knows is no link', () => {
  expect([...linksOf(sockets)]).toEqual(['0C004D0A > 0B004D0A:1A83']);
});
