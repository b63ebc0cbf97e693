/**
 * Watches of etcd's API, for revisions that the nodes send in several messages.
 * No further write follows such a revision.
 */
import { NO_BYTES } from '#core/envelope/frames.js';
import {
  DeleteRangeRequest,
  KVClient,
  PutRequest,
  type RequestOp,
  WatchClient,
  WatchCreateRequest,
  WatchCreateRequest_FilterType as Filter,
  type WatchResponse,
} from '../../generated/etcd/rpc.js';
import { afterTest, emptyCluster } from '../fixture.js';
import { call, openClient } from './calls.js';

let endpoint: string;

/** Opens these watches on one stream. Returns a function that waits for the next response. */
async function watch(
  ...wanted: Partial<WatchCreateRequest>[]
): Promise<() => Promise<WatchResponse>> {
  const stream = openClient(WatchClient, endpoint)
    .watch()
    .on('error', () => undefined);
  afterTest(() => stream.cancel());
  const responses = stream[Symbol.asyncIterator]();
  const next = async (): Promise<WatchResponse> => (await responses.next()).value as WatchResponse;
  for (const fields of wanted) {
    const value = { ...WatchCreateRequest.decode(NO_BYTES), ...fields };
    stream.write({ requestUnion: { $case: 'createRequest', value } });
    expect(await next()).toMatchObject({ created: true, canceled: false });
  }
  return next;
}

const put = (key: string, valueBytes: number): RequestOp => {
  const value = {
    ...PutRequest.decode(NO_BYTES),
    key: Buffer.from(key),
    value: Buffer.alloc(valueBytes),
  };
  return { request: { $case: 'requestPut', value } };
};

const remove = (keys: Partial<DeleteRangeRequest>): RequestOp => {
  const value = { ...DeleteRangeRequest.decode(NO_BYTES), ...keys };
  return { request: { $case: 'requestDeleteRange', value } };
};

/** Makes one revision. */
function write(...success: RequestOp[]): Promise<unknown> {
  const client = openClient(KVClient, endpoint);
  return call((done) => client.txn({ compare: [], success, failure: [] }, done));
}

const prefix = (name: string) => ({
  key: Buffer.from(`${name}/`),
  rangeEnd: Buffer.from(`${name}0`),
});
const keysOf = ({ events }: WatchResponse): string[] => events.map(({ kv }) => String(kv?.key));

describe('a revision in several messages', () => {
  beforeEach(async () => {
    ({ endpoint } = await emptyCluster({ nodes: 1 }));
  });

  test('a watch of the first, a middle or the last key gets one whole response, also with `fragment`', async () => {
    const keys = ['one/a', 'one/b', 'one/c'];
    const next = await watch(
      ...[false, true].flatMap((fragment) =>
        keys.map((key) => ({ key: Buffer.from(key), fragment })),
      ),
    );
    await write(...keys.map((key) => put(key, 200_000)));
    const responses = await Promise.all([...keys, ...keys].map(next));
    responses.sort((a, b) => Number(a.watchId) - Number(b.watchId));
    expect(responses.map(keysOf)).toEqual([...keys, ...keys].map((key) => [key]));
    expect(responses.filter(({ fragment }) => fragment)).toEqual([]);
  });

  test('so does a watch whose filter leaves out the rest of the revision', async () => {
    await write(put('filter/a', 1));
    const next = await watch({ ...prefix('filter'), filters: [Filter.NOPUT], fragment: true });
    await write(
      remove({ key: Buffer.from('filter/a') }),
      put('filter/b', 200_000),
      put('filter/c', 200_000),
    );
    const response = await next();
    expect([keysOf(response), response.fragment]).toEqual([['filter/a'], false]);
  });

  // etcd's Go client drops the responses of other watches that come between two fragments.
  test('the fragments of one watch follow each other, and each fits into a message', async () => {
    const keys = Array.from({ length: 9 }, (_, at) => `large/${at + 10}`);
    for (const key of keys) await write(put(key, 500_000));
    const wanted = { ...prefix('large'), prevKv: true, fragment: true };
    const next = await watch(wanted, wanted);
    await write(remove(prefix('large')));
    const whole: string[][] = [];
    while (whole.length < 2) {
      const fragments = [await next()];
      while (fragments.at(-1)?.fragment === true) fragments.push(await next());
      expect(new Set(fragments.map(({ watchId }) => watchId)).size).toBe(1);
      whole.push(fragments.flatMap(keysOf));
    }
    expect(whole).toEqual([keys, keys]);
  });
});
