import { describeEntry, isClientWrite } from './entry-description.js';

const auth = (members: string): string => `"auth":{${members}}`;
const PERMISSION = '"permission":{"key":"app/","end":"app0","access":"read"}';

test.each([
  ['"no-op":{}', 'no-op: a new leader begins its term'],
  ['"snapshot":{}', 'every node writes a snapshot'],
  ['"membership":{"voters":[1,2],"learners":[3]}', 'the voters are ada, bob; the learners are cy'],
  ['"put":{"key":"x","value":"1"},"session":5,"seq":1,"low":1,"sum":7', 'put x = 1'],
  ['"put":{"key":"x","value":"a\\nb","lease":9},"user":"ada"', 'put x = a\\nb (lease 9) (by ada)'],
  [
    '"put":{"key":"x","value":"","keep-value":true,"keep-lease":true}',
    'put x (same value) (same lease)',
  ],
  [`"put":{"key":"x","value":"a${'é'.repeat(50)}"}`, `put x = a${'é'.repeat(29)}... (101 bytes)`],
  ['"delete":{"key":"x"}', 'delete x'],
  ['"delete":{"key":"a/","end":"a0"}', 'delete the keys with the prefix a/'],
  ['"delete":{"key":"a","end":"c"}', 'delete the keys from a to before c'],
  ['"delete":{"key":"\\u0000","end":"\\u0000"}', 'delete all keys'],
  [
    '"txn":{"if":[{"key":"x","target":"value","result":"equal","value":"1"}],' +
      '"then":[{"put":{"key":"x","value":"2"}}],"else":[{"range":{"key":"x"}}]}',
    'if value(x) = 1 then { put x = 2 } else { get x }',
  ],
  ['"grant":{"ttl":30}', 'grant a lease for 30 s'],
  ['"revoke":{"lease":9}', 'revoke lease 9'],
  [
    '"expire-key":{"key":"a","time":"2027-01-15T08:00:00.000Z"}',
    'expire a if it is due at 2027-01-15T08:00:00.000Z',
  ],
  ['"expire-lease":{"lease":9,"granted":9}', 'expire lease 9'],
  ['"compact":{"revision":4}', 'compact the history before revision 4'],
  ['"open-session":{"session":77,"owner":"proxy"}', 'open a session for proxy'],
  ['"close-session":{"session":77}', 'close a session'],
  ['"expire-session":{"session":77,"last":3}', 'expire an idle session'],
  ['"login":{"user":"ada","digest":"secret","checked":2}', 'log in ada'],
  ['"expire-login":{"login":8}', 'expire the login of entry 8'],
  ['"member":{"node":1,"store":"ab","name":"ada","address":"a:1"}', 'member 1 is ada at a:1'],
  ['"begin-epoch":{"leader":"bob","id":7,"clock":5}', 'bob leads, and begins epoch 7'],
  [auth('"change":"enable"'), 'enable authentication'],
  [auth('"change":"set-password","user":"ada","verifier":"secret"'), 'set the password of ada'],
  [auth('"change":"add-user","user":"a\\n\\u001b[2J"'), 'add user a\\n\\x1b[2J'],
  [
    auth(`"change":"grant-permission","role":"app",${PERMISSION}`),
    'grant role app read access to the keys with the prefix app/',
  ],
  ['"of-a-later-release":{}', 'an entry that this release cannot read'],
])('%s', (content, words) => {
  expect(describeEntry(content, (id) => ['ada', 'bob', 'cy'][id - 1] ?? '')).toBe(words);
});

test.each([
  ['a put', '"put":{"key":"x","value":"1"}', true],
  ['a delete', '"delete":{"key":"x"}', true],
  ['an unreadable entry', '"of-a-later-release":{}', true],
  [
    'a new address of a member',
    '"change-member":{"action":"update","node":1,"address":"a:1"}',
    true,
  ],
  [
    'a promotion that came too early',
    '"change-member":{"action":"promote","node":1,"refused":{"code":"learner-not-ready","message":"wait"}}',
    false,
  ],
  ['a no-op', '"no-op":{}', false],
  ['a new session', '"open-session":{"session":77,"owner":"proxy"}', false],
  ['the delete that measures a failover', '"delete":{"key":"\\u0000relevo\\u0000probe"}', false],
])("%s (%s) is a user's write: %s", (_, content, isWrite) => {
  expect(isClientWrite(content)).toBe(isWrite);
});
