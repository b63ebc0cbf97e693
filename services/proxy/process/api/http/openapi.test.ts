/** The description and the routes stay equal. */
import { ERRORS } from '#core/api/errors.js';
import { RelevoError } from '#library/index.js';
import { failureAnswer } from './answers.js';
import { OPENAPI } from './openapi.js';
import { RESOURCES } from './routes.js';

interface Operation {
  readonly parameters?: readonly { readonly $ref: string }[];
  readonly responses: object;
}

const paths = OPENAPI.paths as Record<string, Record<string, Operation>>;
const parameters: Record<string, { name: string; in: string }> = OPENAPI.components.parameters;

test('the file has each path, method and parameter of the routes, and no other', () => {
  const served = RESOURCES.flatMap(({ path, named, routes }) =>
    [...routes].flatMap(([method, route]) =>
      (method === 'GET' ? ['GET', 'HEAD'] : [method]).flatMap((each) => {
        const line = (form: string, names: readonly string[]): string =>
          `${each} ${form} ${names.toSorted().join()}`;
        if (named === null) return [line(path, route.parameters)];
        return [
          line(`${path}/{${named}}`, route.parameters),
          line(path, [named, ...route.parameters]),
        ];
      }),
    ),
  );
  const described = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, operation]) => {
      const used = (operation.parameters ?? []).map(
        ({ $ref }) => parameters[$ref.split('/').at(-1) ?? ''],
      );
      expect(used).not.toContain(undefined);
      const names = used.filter((each) => each?.in === 'query').map((each) => each?.name ?? '');
      return `${method.toUpperCase()} ${path} ${names.sort().join()}`;
    }),
  );
  expect(described.sort()).toEqual(served.sort());
});

test('the file has the status of each error that a write can get', () => {
  const described = Object.keys(paths['/v1/kv']?.['post']?.responses ?? {});
  for (const [code, rule] of Object.entries(ERRORS)) {
    for (const outcome of [rule.outcome, 'unknown'] as const)
      expect(described).toContain(
        String(failureAnswer(new RelevoError(code, outcome, ''), 'write').status),
      );
  }
});
