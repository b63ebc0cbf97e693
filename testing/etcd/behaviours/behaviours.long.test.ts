import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { AREAS } from './areas/index.js';
import { isThrown, recorded, runAreas, type Results } from './run.js';
import { withRelevo } from './servers.js';

const ALL_MS_MAX = 900_000;

describe('Relevo answers as etcd did', () => {
  let results: Results;
  beforeAll(async () => {
    results = await runAreas(AREAS, withRelevo);
  }, ALL_MS_MAX);

  describe.each(AREAS)('$name', ({ name: area, behaviours }) => {
    test.each(behaviours)('$name', ({ name, differs }) => {
      expect(results.get(area)?.[name]).toEqual(differs?.relevo ?? recorded(area)[name]);
    });
  });
});

describe.each(AREAS)('the record of $name', ({ name: area, behaviours }) => {
  test('has one result for each behaviour, and no exception', () => {
    expect(Object.keys(recorded(area))).toEqual(behaviours.map(({ name }) => name));
    expect(Object.values(recorded(area)).filter(isThrown)).toEqual([]);
  });
});

describe('the table of differences in docs/etcd.md', () => {
  const differences = AREAS.flatMap(({ name: area, behaviours }) =>
    behaviours.flatMap(({ name, differs }) =>
      differs === undefined ? [] : [{ ...differs, etcd: recorded(area)[name] }],
    ),
  );

  test('has exactly the rows that behaviours name', () => {
    const page = readFileSync(join(REPOSITORY, 'docs', 'etcd.md'), 'utf8');
    const section = /## What differs from etcd\n(.*?)\n## /s.exec(page)?.[1] ?? '';
    const rows = [...section.matchAll(/^\| (.*?) \|/gm)].slice(2).map((match) => match[1]);
    expect(rows.sort()).toEqual([...new Set(differences.map(({ row }) => row))].sort());
  });

  test('has only real differences', () => {
    for (const { relevo, over, etcd } of differences) {
      expect(relevo ?? over).toBeDefined();
      expect(relevo).not.toEqual(etcd);
      expect(over).not.toEqual(etcd);
    }
  });
});
