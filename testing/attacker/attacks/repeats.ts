/**
 * A user who may write sends each transaction twice with one request id. After each, a normal client must be served.
 */
import { status } from '@grpc/grpc-js';
import { CallFailed, HonestClient } from '../checks/honest-client.js';
import { Violation } from '../checks/violation.js';
import { OWN_KEYS, Transactions, type Transaction } from '../inputs/transactions.js';
import type { Deployment } from '../deployment.js';
import type { Arsenal } from './round.js';

const SMALL_TRANSACTIONS = 50;
/** The attacker then hangs up. Its own answer may take long, as long as the others are served. */
const ANSWER_MS_MAX = 1_500;
/** Other errors depend on the moment, or say that the outcome is unknown. */
const FINAL: readonly (number | null)[] = [status.INVALID_ARGUMENT, status.PERMISSION_DENIED];

/**
 * `root`: a normal client of the first proxy. `token`: of a user who may write `OWN_KEYS`. Rejects with a `Violation`.
 */
export async function attackRepeats(
  deployment: Deployment,
  root: HonestClient,
  token: string,
  { random, schema }: Arsenal,
): Promise<void> {
  const origin = { address: '127.0.0.2', tls: deployment.certificate('stranger') };
  const attacker = new HonestClient(
    schema,
    deployment.cluster.proxies[0]?.port ?? 0,
    origin,
    ANSWER_MS_MAX,
  );
  const unanswered: (() => Promise<unknown>)[] = [];
  const sendTwice = async ({ name, request }: Transaction): Promise<void> => {
    const { session } = await root.call<{ session: string }>('Extensions/OpenSession', {}, token);
    const id = { 'relevo-request-id': `${session}:1` };
    const send = async (attempt: string): Promise<string | null> => {
      const answer = await answerOf(attacker.call('KV/Txn', request, token, id));
      if (answer === null) attacker.close();
      await root.call('KV/Put', { key: OWN_KEYS.key }).catch((error: unknown) => {
        throw new Violation('not-served', `after ${attempt} of ${name}: ${String(error)}`);
      });
      return answer;
    };
    const [first, again] = [await send('the first attempt'), await send('the repeat')];
    if (first === null && again === null)
      unanswered.push(() => answerOf(root.call('KV/Txn', request, token, id)));
    if (first === null || again === null || first === again) return;
    throw new Violation(
      'repeat',
      `${name} got ${first.slice(0, 400)}, and its repeat ${again.slice(0, 400)}`,
    );
  };
  const transactions = new Transactions(random, schema.method('KV/Txn').request);
  try {
    for (let left = SMALL_TRANSACTIONS; left > 0; left -= 1) await sendTwice(transactions.small());
    for (const transaction of transactions.large()) await sendTwice(transaction);
  } finally {
    attacker.close();
  }
  // A transaction whose caller has hung up may still wait at the leader. After an answer, it cannot change anything.
  for (const awaitAnswer of unanswered) await awaitAnswer();
  await root.call('KV/DeleteRange', OWN_KEYS);
}

/** The answer without the node that gave it; null if there is no final one. */
async function answerOf(call: Promise<{ header: { revision: string } }>): Promise<string | null> {
  try {
    const response = await call;
    return JSON.stringify({ ...response, header: response.header.revision });
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    return FINAL.includes(error.code) ? `status ${String(error.code)}` : null;
  }
}
