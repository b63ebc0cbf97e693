import { transferLeadership } from './cluster.js';
import { RelevoError } from './error.js';

/** Node 1 leads, and each read finds a new term. Each request to hand over gets the next error, or succeeds. */
function transferWith(...errors: RelevoError[]) {
  const endedTerms: number[] = [];
  let term = 0;
  const result = transferLeadership({ to: 2 }, (request) => {
    if (request.from === 0) return Promise.resolve({ leader: 1, term: ++term });
    endedTerms.push(request.term);
    const error = errors.shift();
    return error ? Promise.reject(error) : Promise.resolve({ leader: 2, term: ++term });
  });
  return { result, endedTerms };
}

const OTHER_LEADER = new RelevoError('other-leader', 'refused', 'another node has won');

test('a transfer that times out may have happened, although its request is a read', async () => {
  const { result } = transferWith(new RelevoError('timeout', 'not-done', 'no answer'));
  await expect(result).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
});

test('a transfer goes on in the next term if another node wins', async () => {
  const { result, endedTerms } = transferWith(OTHER_LEADER);
  expect([(await result).leader, endedTerms]).toEqual([2, [1, 2]]);
});

test('a transfer gives up after three terms', async () => {
  const { result } = transferWith(OTHER_LEADER, OTHER_LEADER, OTHER_LEADER);
  await expect(result).rejects.toBe(OTHER_LEADER);
});
