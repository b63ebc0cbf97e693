import { logIndex, nodeId, term, type Vote } from '../raft/index.js';
import { crc32 } from './crc32.js';
import { readVote, encodeVote } from './metadata-files.js';

const owner = { clusterId: 'a1b2', storeId: '5f0e' };

test.each<Vote>([
  { term: term(3), votedFor: null },
  { term: term(3), votedFor: null, muted: true },
  { term: term(3), votedFor: nodeId(2), lost: { index: logIndex(90), term: term(2) } },
])('vote.json gives back what was written: %j', (vote) => {
  expect(readVote(encodeVote({ owner, vote }))).toEqual({ owner, vote });
});

test('a vote.json that is not JSON counts as damaged, even if its checksum holds', () => {
  const body = Buffer.from('{"vote":{');
  const checksum = crc32(body, 0, body.length).toString(16).padStart(8, '0');
  expect(readVote(Buffer.from(`${body.toString()},"crc":"${checksum}"}\n`))).toBeNull();
});
