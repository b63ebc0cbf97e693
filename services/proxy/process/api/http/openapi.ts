/** The description of plain HTTP in OpenAPI 3.1, which the proxy serves as /v1/openapi.json. */

const text = { type: 'string' };
const bytes = { type: 'string', format: 'binary' };
const name = { type: 'string', minLength: 1 };
const duration = { type: 'string', pattern: '^[0-9]+(\\.[0-9]+)?(ms|s|m|min|h|d)$' };
const integer = (minimum: number) => ({
  type: 'integer',
  minimum,
  maximum: Number.MAX_SAFE_INTEGER,
});

const parameter = (
  place: string,
  name: string,
  schema: object,
  description: string,
  required = false,
) => ({
  name,
  in: place,
  required,
  description,
  schema,
});

const IN_PATH = 'Any bytes, percent-encoded. It may have slashes, but no segment `.` or `..`.';
const IN_QUERY = 'Any bytes, percent-encoded. `+` is a space.';

const REVISION_TAG = '((W/)?"[0-9]{1,16}"|[0-9]{1,16})';

const PARAMETERS = {
  keyInPath: parameter('path', 'key', name, IN_PATH, true),
  key: parameter('query', 'key', name, IN_QUERY, true),
  prefixInPath: parameter(
    'path',
    'prefix',
    text,
    `${IN_PATH} The empty prefix has all keys.`,
    true,
  ),
  prefix: parameter('query', 'prefix', name, IN_QUERY, true),
  ttl: parameter(
    'query',
    'ttl',
    duration,
    'The time to live, such as `5m`: from 1 ms to 285 years.',
  ),
  add: parameter('query', 'add', integer(-Number.MAX_SAFE_INTEGER), 'A missing key counts as 0.'),
  rev: parameter(
    'query',
    'rev',
    integer(0),
    'Writes only if the key has this revision. 0 means absent.',
  ),
  return: parameter(
    'query',
    'return',
    { type: 'string', enum: ['value'] },
    'Returns the old value.',
  ),
  wait: parameter(
    'query',
    'wait',
    duration,
    'Waits while `If-None-Match` has the tag, for at most `10m`.',
  ),
  limit: parameter('query', 'limit', integer(1), 'Returns at most so many keys.'),
  after: parameter('query', 'after', name, 'Begins after this key, which must have the prefix.'),
  ifMatch: parameter(
    'header',
    'If-Match',
    text,
    'Tags, of which one must be current, or `*` for any.',
  ),
  ifNoneMatch: parameter(
    'header',
    'If-None-Match',
    text,
    'Tags, of which none may be current, or `*`.',
  ),
  ifMatchOfWrite: parameter(
    'header',
    'If-Match',
    name,
    'Writes only if the key has one of these tags, or with `*` any.',
  ),
  ifNoneMatchOfWrite: parameter(
    'header',
    'If-None-Match',
    { type: 'string', pattern: `^(\\*|${REVISION_TAG}([ ,]+${REVISION_TAG})*)$` },
    'Writes only if the key has none of these tags, or with `*` is missing.',
  ),
  requestId: parameter(
    'header',
    'Relevo-Request-Id',
    { type: 'string', pattern: '^[1-9][0-9]*:[1-9][0-9]*$' },
    '`SESSION:SEQUENCE`, with a session from `POST /v3/relevo/session/open`. Writes with one id are applied once.',
  ),
};

const header = (description: string, required = false) => ({ description, required, schema: text });
const ETAG = { ETag: header('The revision of the key, or the tag of the prefix.', true) };
const ERROR = { 'application/json': { schema: { $ref: '#/components/schemas/Error' } } };

const VALUE = {
  description: 'The value.',
  headers: { ...ETAG, 'Relevo-Deadline': header('When the time to live ends, as in RFC 3339.') },
  content: { 'application/octet-stream': { schema: bytes } },
};
const KEYS = {
  description: 'The keys at one revision. Without `limit`, these are all.',
  headers: {
    ...ETAG,
    'Relevo-Revision': header('The revision of the cluster.', true),
    Link: header('The next page, if `limit` has left keys out.'),
  },
  content: { 'application/json': { schema: { $ref: '#/components/schemas/Keys' } } },
};
const SUM = {
  description: 'The sum, in decimal.',
  headers: ETAG,
  content: { 'text/plain': { schema: { type: 'string', pattern: '^-?[0-9]+$' } } },
};
const WRITTEN = { description: 'The key is written.', headers: ETAG };
const UNCHANGED = { description: '`If-None-Match` has the current tag.', headers: ETAG };

const ERRORS = {
  400: 'The request has a mistake.',
  401: 'The login is missing or wrong.',
  403: 'The user lacks the right, or the request may come from a web page.',
  404: 'The key does not exist. The `ETag` for a long poll is `"0"`.',
  409: 'The value is no counter or would overflow, or the session of the request id has ended.',
  412: 'A condition does not hold.',
  413: 'The key and the value are larger than `MAX_REQUEST_BYTES`.',
  415: 'The request has a `Content-Encoding`.',
  422: 'The answer does not fit into the memory of the proxy.',
  424: 'The write may have happened. Read the key before you write again.',
  429: 'The proxy or the cluster is overloaded. Nothing has happened.',
  431: 'The URL and the headers have more than 64 KiB.',
  500: 'The cluster has refused the request. Nothing has happened.',
  501: 'This needs the nodes of Relevo, and the proxy stands in front of etcd.',
  503: 'The cluster cannot serve the request now. Nothing has happened.',
  507: 'The cluster is full.',
  520: 'The write may have happened. Repeat it with the same request id.',
};
type ErrorStatus = keyof typeof ERRORS;
const ANY_ERRORS: ErrorStatus[] = [400, 401, 403, 409, 412, 413, 415, 422, 429, 431, 500, 501, 503];
const WRITE_ERRORS: ErrorStatus[] = [424, 507, 520];

interface Operation {
  readonly id: string;
  readonly summary: string;
  readonly parameters: readonly (keyof typeof PARAMETERS)[];
  readonly answers: object;
  readonly errors: readonly ErrorStatus[];
  readonly requestBody?: object;
}

const OF_READ = ['wait', 'ifMatch', 'ifNoneMatch'] as const;
const OF_WRITE = ['rev', 'ifMatchOfWrite', 'ifNoneMatchOfWrite', 'requestId'] as const;

const GET_KEY: Operation = {
  id: 'Key',
  summary: 'Reads a value, or waits for it to change.',
  parameters: OF_READ,
  answers: { 200: VALUE, 304: UNCHANGED },
  errors: [404],
};
const GET_PREFIX: Operation = {
  id: 'Prefix',
  summary: 'Reads the keys with a prefix, or waits for them to change.',
  parameters: [...OF_READ, 'limit', 'after'],
  answers: { 200: KEYS, 304: UNCHANGED },
  errors: [],
};

const KEY_OPERATIONS: Record<string, Operation> = {
  get: GET_KEY,
  head: GET_KEY,
  put: {
    id: 'Key',
    summary: 'Stores the body. Without `ttl`, the key does not expire.',
    parameters: ['ttl', ...OF_WRITE],
    requestBody: { content: { 'application/octet-stream': { schema: bytes } } },
    answers: {
      201: { ...WRITTEN, description: 'The key is new, as the request demands.' },
      204: WRITTEN,
    },
    errors: WRITE_ERRORS,
  },
  post: {
    id: 'Key',
    summary:
      'Adds to a counter, which gets `ttl` only if it has none. Without `add`, renews the time to live.',
    parameters: ['add', 'ttl', ...OF_WRITE],
    answers: { 200: SUM, 204: WRITTEN },
    errors: [404, ...WRITE_ERRORS],
  },
  delete: {
    id: 'Key',
    summary: 'Deletes one key.',
    parameters: ['return', ...OF_WRITE],
    answers: { 200: VALUE, 204: { description: 'The key is deleted.' } },
    errors: [404, ...WRITE_ERRORS],
  },
};
const PREFIX_OPERATIONS = { get: GET_PREFIX, head: GET_PREFIX };

function describePath(
  operations: Record<string, Operation>,
  named: keyof typeof PARAMETERS,
): object {
  const suffix = PARAMETERS[named].in === 'query' ? 'ByQuery' : '';
  const describe = (method: string, { id, parameters, answers, errors, ...rest }: Operation) => {
    const failures = [...ANY_ERRORS, ...errors].map((status): [number, object] => [
      status,
      { description: ERRORS[status], content: ERROR },
    ]);
    const responses = Object.entries({ ...answers, ...Object.fromEntries(failures) }).map(
      ([status, answer]): [string, object] => [
        status,
        method === 'head' ? { ...answer, content: undefined } : answer,
      ],
    );
    return {
      operationId: method + id + suffix,
      ...rest,
      parameters: [named, ...parameters].map((each) => ({
        $ref: `#/components/parameters/${each}`,
      })),
      responses: Object.fromEntries(responses),
    };
  };
  return Object.fromEntries(
    Object.entries(operations).map(([method, operation]) => [method, describe(method, operation)]),
  );
}

const THIS_FILE = {
  summary: 'Returns this description.',
  responses: {
    200: { description: 'OpenAPI 3.1.' },
    default: { description: 'The request is refused.' },
  },
};

export const OPENAPI = {
  openapi: '3.1.0',
  info: {
    title: 'Relevo',
    version: '1',
    description:
      'Keys, counters and times to live. Reads are linearizable, and a write is applied once. ' +
      'An unknown, repeated or empty parameter is an error, and so is a body in any request but PUT.',
  },
  security: [{}, { password: [] }, { token: [] }],
  paths: {
    '/v1/kv/{key}': describePath(KEY_OPERATIONS, 'keyInPath'),
    '/v1/kv': describePath(KEY_OPERATIONS, 'key'),
    '/v1/prefix/{prefix}': describePath(PREFIX_OPERATIONS, 'prefixInPath'),
    '/v1/prefix': describePath(PREFIX_OPERATIONS, 'prefix'),
    '/v1/openapi.json': { get: THIS_FILE, head: THIS_FILE },
  },
  components: {
    parameters: PARAMETERS,
    securitySchemes: {
      password: { type: 'http', scheme: 'basic' },
      token: { type: 'http', scheme: 'bearer', description: 'From `POST /v3/auth/authenticate`.' },
    },
    schemas: {
      Keys: {
        type: 'object',
        description:
          'From whole names to values. A name that is not UTF-8, or begins with `base64:`, is `base64:` and its base64.',
        additionalProperties: {
          oneOf: [
            text,
            {
              type: 'object',
              description: 'A value that is not UTF-8.',
              required: ['base64'],
              properties: { base64: text },
            },
          ],
        },
      },
      Error: {
        type: 'object',
        required: ['code', 'outcome', 'message', 'advice'],
        properties: {
          code: text,
          outcome: { type: 'string', enum: ['refused', 'not-done', 'unknown'] },
          message: text,
          advice: text,
        },
      },
    },
  },
};
