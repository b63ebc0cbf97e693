/** What a user must see in the output of the README's commands. */
import assert from 'node:assert/strict';

/** Throws unless the output shows the routes of writes and reads, a write that waits, and the files. */
export function expectDemonstration(text: string): string {
  const find = (pattern: RegExp) =>
    pattern.exec(text)?.[1] ?? assert.fail(`no ${pattern}:\n${text}`);
  const leader = find(/Terminating the leader (\w+)/);
  assert.equal(find(/^OK rev \d+ \(from (?:leader )?(\w+)/m), leader, text);
  assert.equal(find(/^The leader is (\w+)\./m), leader, text);
  const followers = ['ada', 'bob', 'cy'].filter((name) => name !== leader);
  const readers = [...text.matchAll(/^Lima \(from (?:follower )?(\w+)/gm)].map(
    ([, name = '']) => name,
  );
  assert.deepEqual(readers.toSorted(), followers, text);
  const waited = expectWaitingWrite(text, /put probe\/\S+/);
  const [log = '', other] = followers.map((name) => {
    find(new RegExp(`--- ${name}:\\S+keys.txt\\n(?:(?!---).*\\n)*(city = Lima)`));
    return find(new RegExp(`--- ${name}: the newest writes.*\\n((?:.+\\n)+)`));
  });
  assert.equal(log, other);
  assert.match(log, /put city = Lima\n.*of the probe\)\n.*begins term \d+\)\n.*of the probe\)\n$/);
  assert.match(text, /are equal/);
  return `${leader} writes; ${readers.join(' and ')} read; ${waited}; both logs have the key`;
}

/** Throws unless `terminate-leader` has told a crash in order, up to the success of `write` and the verdict. */
export function expectWaitingWrite(text: string, write: RegExp): string {
  const [, winner] = /without a handover.* elected (\w+):/.exec(text) ?? assert.fail(text);
  const steps = [
    `${winner} +asks for pre-votes`,
    `votes for ${winner} in term`,
    `${winner} +leads in term \\d+ by`,
    `${winner} leads in term \\d+, and gets the writes`,
    `${write.source} → ${winner} \\(leader\\)`,
    `that write waited (\\d+) ms in the proxy.* ${winner}\\.`,
    'OK: no write failed, was lost',
  ];
  const [, waitedMs] = new RegExp(steps.join('[^]*')).exec(text) ?? assert.fail(text);
  assert.doesNotMatch(
    text,
    /and gets the writes[^]*(?:is silent:|does not answer)[^]*no write failed/,
  );
  return `a write waits ${waitedMs} ms for ${winner}`;
}

/** Returns the command that `text` advises in its line with this beginning. */
export function findAdvice(text: string, beginning: 'To continue when' | 'To remove'): string {
  return new RegExp(`^${beginning}.*run: (.+)`, 'm').exec(text)?.[1] ?? assert.fail(text);
}
