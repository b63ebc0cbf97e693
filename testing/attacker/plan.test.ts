import protobuf from 'protobufjs';
import { ALL_METHODS } from '#core/api/methods.js';
import { RequestKind } from '#core/envelope/frames.js';
import { Random } from '#simulator/cluster/random.js';
import { seeds } from '../jest/seed.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { jsonOf } from './inputs/http.js';
import { encode } from './inputs/message.js';
import { Schema } from './inputs/schema.js';
import { inflationsOf } from './inputs/shapes.js';
import { interleave, planCells } from './plan.js';
import { listTargets } from './targets.js';

const schema = new Schema(REPOSITORY);
const targets = listTargets(schema);

test('each method of the table is a target on each transport that carries it', () => {
  for (const { path, http } of ALL_METHODS) {
    const own = targets.filter(({ method }) => method?.path === path);
    const json = http === undefined ? [] : ['proxy gateway', 'proxy websocket'];
    expect(new Set(own.map(({ port, transport }) => `${port} ${transport}`))).toEqual(
      new Set(['proxy envelope', 'node envelope', 'proxy grpc', ...json]),
    );
  }
});

test('each kind of frame is a target', () => {
  expect(targets.map(({ envelope }) => envelope?.kind)).toEqual(
    expect.arrayContaining(Object.values(RequestKind)),
  );
});

test.each(seeds(3))(
  'with seed %i, the first 60 cells flood each frame without a payload',
  (seed) => {
    const first = interleave(planCells(schema, new Random(seed)))
      .slice(0, 60)
      .map(({ name }) => name);
    const frames = targets.filter(({ method }) => method === null);
    expect(first).toEqual(
      expect.arrayContaining(frames.map(({ port, name }) => `flood/${port}/envelope/${name}`)),
    );
  },
);

describe('a message that the attacker has never seen', () => {
  const { root } = protobuf.parse(`syntax = "proto3";
    message New { repeated New children = 1; Inner inner = 2; }
    message Inner { repeated uint32 numbers = 1; string text = 2; }`);
  root.resolveAll();
  const type = root.lookupType('New');
  const inflations = inflationsOf(type);

  test('is inflated in each list, string and recursion', () => {
    expect(inflations.map(({ name }) => name)).toEqual([
      'children',
      'inner.numbers',
      'inner.text',
      'nested',
    ]);
  });

  test.each(inflations)('stays valid, and has about the right size, with $name', ({ build }) => {
    const [bytes, json] = [encode(build(20_000, false), ''), jsonOf(null, build(20_000, true), '')];
    expect(type.verify(type.decode(bytes))).toBeNull();
    expect(type.verify(JSON.parse(json) as object)).toBeNull();
    for (const { length } of [bytes, json]) {
      expect(length).toBeGreaterThan(5_000);
      expect(length).toBeLessThan(30_000);
    }
  });
});
