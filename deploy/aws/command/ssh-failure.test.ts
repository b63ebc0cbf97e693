import { explainSsh } from './ssh-failure.js';

const TIMEOUT = 'ssh: connect to host 203.0.113.11 port 22: Connection timed out';
const REFUSED = 'ssh: connect to host 203.0.113.11 port 22: Connection refused';
const DENIED = 'ubuntu@203.0.113.11: Permission denied (publickey).';

test.each([
  ['no host answers', TIMEOUT, false, {}, /block port 22.*CloudShell/],
  [
    'the user has named the addresses',
    TIMEOUT,
    false,
    { from: '192.0.2.0/24' },
    /Only 192.*--from off/,
  ],
  ['the key is refused', DENIED, false, {}, /the login fails/],
  ['other hosts answer', TIMEOUT, true, {}, /Reboot.*-- replace$/],
  [
    'other hosts of an unfinished cluster answer',
    TIMEOUT,
    true,
    { hasServed: false },
    /Reboot.*-- up$/,
  ],
])('if %s, the error of ssh is followed by the next step', (_, error, othersAnswer, plan, step) => {
  const text = explainSsh(
    [{ name: 'ada', error: `${error}\r\n` }],
    othersAnswer,
    {
      hasServed: true,
      ...plan,
    },
    120_000,
  );
  expect(text.split('\n').slice(0, 3)).toEqual([
    'ssh does not reach ada:',
    `  ${error}`,
    expect.stringMatching(step),
  ]);
});

describe.each([undefined, 30_000, 119_999])('after a wait of %s ms', (waitedMs) => {
  test.each([
    [TIMEOUT, false],
    [DENIED, false],
    [REFUSED, false],
    [REFUSED, true],
  ])('the boot is the first cause of "%s" (others answer: %s)', (error, othersAnswer) => {
    const text = explainSsh([{ name: 'ada', error }], othersAnswer, { hasServed: true }, waitedMs);
    expect(text.split('\n')[2]).toMatch(/^That is normal while an instance boots/);
    expect(text).not.toMatch(/terminate/i);
  });
});

test.each([{}, { from: '192.0.2.0/24' }])(
  'a block by the account is a possible cause too: %j',
  (plan) => {
    const failures = [{ name: 'ada', error: TIMEOUT }];
    expect(explainSsh(failures, false, { hasServed: false, ...plan }, 120_000)).toContain(
      'Block Public Access',
    );
  },
);
