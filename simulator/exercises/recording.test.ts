import { Recording, replayRules } from './recording.js';

test("a replay gives the recorded answers in their order, and production's for other arguments", () => {
  const recording = new Recording();
  const answers = [false, true, true];
  for (const answer of answers) recording.add([1, 3], answer);
  const { raft } = replayRules(recording.encode('majority'));
  expect(answers.map(() => raft?.isQuorum(1, 3))).toEqual(answers);
  expect([raft?.isQuorum(2, 5), raft?.isQuorum(3, 5)]).toEqual([false, true]);
});

test.each([
  'alert(1)',
  'null',
  '["constructor",[]]',
  '["majority",[1]]',
  '["majority",[["[]",1]]]',
])('the recording %s is refused', (text) => {
  expect(() => replayRules(`exercise:${text}`)).toThrow('is damaged');
});
