/** Nodes that are heard and answer nothing, leaders that can't be reached from here. */
import { Outcome, RequestKind } from '../../../core/session/frames.js';
import { Bench, read, reply, trio, write } from '../testing/bench.js';

const count = (bench: Bench, node: number): number => bench.takeSent(node).length;

describe('reads that a node leaves unanswered', () => {
  test('go to another after 200 ms, and the node gets no more of them', () => {
    const bench = trio();
    bench.request(50, read(1));
    expect(count(bench, 2)).toBe(1);
    bench.passHeard(190);
    expect(count(bench, 3)).toBe(0);
    bench.passHeard(20);
    expect(count(bench, 3)).toBe(1);
    bench.request(50, read(2), read(3), read(4));
    expect([count(bench, 2), count(bench, 3)]).toEqual([0, 3]);
  });

  test('the node is asked again once it answers anything', () => {
    const bench = trio();
    bench.request(50, read(1));
    const [sent] = bench.takeSent(2);
    bench.passHeard(210);
    bench.answerAll(3);
    bench.handle({ type: 'node-replies', node: 2, replies: [reply(sent?.id ?? 0)] });
    bench.request(50, read(2), read(3));
    expect([count(bench, 2), count(bench, 3)]).toEqual([1, 1]);
    expect(bench.takeAnswers(50)).toHaveLength(1);
  });

  test('a node that goes on answering keeps what takes long', () => {
    const bench = trio();
    bench.request(50, read(1));
    bench.takeSent(2);
    for (let id = 2; id < 20; id += 2) {
      bench.request(50, read(id), read(id + 1));
      bench.passHeard(50);
      for (const node of [2, 3]) bench.answerAll(node);
    }
    expect(bench.router.view().resends).toBe(0);
  });

  test('what nobody answers goes round less and less often', () => {
    const bench = trio();
    bench.request(50, read(1));
    bench.passHeard(10_000);
    expect(bench.router.view().resends).toBeLessThanOrEqual(6);
  });

  test('the leader takes them where no other follower is there', () => {
    const bench = new Bench([1, 2]);
    bench.elect(1);
    bench.handle({ type: 'client-opened', connection: 50 });
    bench.request(50, read(1));
    bench.passHeard(210);
    expect(count(bench, 1)).toBe(1);
  });

  test('without anybody else they stay', () => {
    const bench = new Bench([1]);
    bench.elect(1);
    bench.handle({ type: 'client-opened', connection: 50 });
    bench.request(50, read(1), write(2));
    bench.passHeard(5_000);
    bench.answerAll(1);
    expect(bench.takeAnswers(50)).toHaveLength(2);
    expect(bench.router.view().resends).toBe(0);
  });
});

describe('a leader that can’t be reached from here', () => {
  test('is written to through a follower, once the silence is no accident; then directly again', () => {
    const bench = trio();
    bench.handle({ type: 'node-lost', node: 1 });
    bench.request(50, write(1), write(2, 0, { session: 0 }));
    bench.passHeard(500);
    expect(count(bench, 2)).toBe(0);
    bench.passHeard(200);
    expect(count(bench, 2)).toBe(2);
    expect(bench.reports).toContainEqual({ type: 'through-follower', node: 2, leader: 1, term: 1 });
    bench.elect(1);
    bench.request(50, write(3));
    expect([count(bench, 1), count(bench, 2)]).toEqual([1, 0]);
  });

  test('one that was only busy gets more time, so that it does not get its writes twice again', () => {
    const bench = trio();
    bench.request(50, write(1));
    bench.takeSent(1);
    bench.passHeard(700, [1]);
    bench.answerAll(2);
    bench.passHeard(100);
    bench.request(50, write(2));
    expect(count(bench, 1)).toBe(1);
    bench.passHeard(700, [1]);
    expect([count(bench, 2), count(bench, 3)]).toEqual([0, 0]);
    bench.passHeard(700, [1]);
    expect(count(bench, 2)).toBe(1);
  });

  test('no follower passes on that is not in touch with its leader', () => {
    const bench = trio();
    bench.handle({ type: 'node-lost', node: 1 });
    for (const node of [2, 3]) bench.state(node, { leader: 1, problem: 'leader-silent' });
    bench.request(50, write(1));
    bench.passHeard(5_000);
    expect([count(bench, 2), count(bench, 3)]).toEqual([0, 0]);
  });

  test('one that is heard and answers no write loses those of a session, and keeps the others', () => {
    const bench = trio();
    bench.request(50, write(1), write(2, 0, { session: 0 }), write(3, 3, openSession));
    bench.takeSent(1);
    bench.passHeard(1_600);
    expect(bench.takeSent(2).map(({ kind }) => kind)).toEqual([RequestKind.write, 4]);
    bench.answerAll(2);
    bench.request(50, write(4));
    expect(count(bench, 2)).toBe(1);
  });

  test('the next follower is asked where one does not get through', () => {
    const bench = trio();
    bench.handle({ type: 'node-lost', node: 1 });
    bench.passHeard(700);
    bench.request(50, write(1));
    const [sent] = bench.takeSent(2);
    const refusal = reply(sent?.id ?? 0, { outcome: Outcome.notDone, code: 'no-leader' });
    bench.handle({ type: 'node-replies', node: 2, replies: [refusal] });
    expect(count(bench, 3)).toBe(1);
  });
});

const openSession = { kind: RequestKind.openSession, session: 0 };
