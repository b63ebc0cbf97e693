// A web application with sessions, a rate limit and a background job. All of its state is in Relevo,
// so you can run several copies.
// Start a cluster. Then run this in this folder:  npm install,  and then  SESSION_SECRET=... PORT=3000 npm start
import { setTimeout as sleep } from 'node:timers/promises';
import { callbackify, promisify } from 'node:util';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import session from 'express-session';
import { Relevo } from 'relevo';

const { RELEVO_ENDPOINTS = '127.0.0.1:2379', PORT = 3000, SESSION_SECRET } = process.env;
if (!SESSION_SECRET) throw new Error('Set SESSION_SECRET to the same random text in each copy.');
const SESSION_SECONDS = 30 * 60;
const WINDOW_SECONDS = 10;
const SEARCHES_PER_WINDOW = 5;

const relevo = new Relevo(RELEVO_ENDPOINTS);
const sessions = relevo.namespace('sessions/');
const hits = relevo.namespace('hits/');

class SessionStore extends session.Store {
  get = callbackify(async (id) => (await sessions.get(id))?.json());
  set = callbackify((id, data) => sessions.putJson(id, data, { ttl: SESSION_SECONDS }));
  // This does not bring back a session that another request has just destroyed.
  touch = callbackify((id, _data) => sessions.expire(id, SESSION_SECONDS));
  destroy = callbackify((id) => sessions.delete({ key: id }));
}

// The first hit starts the window. A failover neither loses a hit nor counts it twice.
const count = (key, by) => hits.increment(key, by, { ttl: WINDOW_SECONDS });
const limiter = rateLimit({
  windowMs: 1000 * WINDOW_SECONDS,
  limit: SEARCHES_PER_WINDOW,
  store: {
    increment: async (key) => ({ totalHits: await count(key, 1) }),
    decrement: (key) => count(key, -1),
    resetKey: (key) => hits.delete({ key }),
  },
});

const app = express();
app.use(
  session({
    store: new SessionStore(),
    secret: SESSION_SECRET,
    resave: false,
    saveUninitialized: false,
  }),
);

app.get('/', async (request, response) => {
  request.session.views = (request.session.views ?? 0) + 1;
  response.json({ yours: request.session.views, all: await relevo.increment('views') });
});

app.get('/search', limiter, async (_request, response) => {
  response.json((await relevo.getJson('report')) ?? {});
});

app.post('/logout', (request, response, next) => {
  request.session.destroy((error) => (error ? next(error) : response.json({})));
});

const server = app.listen(PORT, (error) => {
  if (error) throw error;
  console.log(`listening on http://localhost:${server.address().port}`);
});

const shutdown = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, async () => {
    shutdown.abort();
    await promisify(server.close).call(server);
    // This keeps the lock until a running job has ended.
    await relevo.close();
  });
}

// The copies take turns at the job.
while (!shutdown.signal.aborted) {
  try {
    await relevo.lock('locks/report', writeReport, { signal: shutdown.signal });
  } catch (error) {
    if (shutdown.signal.aborted) break;
    console.error(`the job has failed: ${error.message}`);
    await sleep(1000);
  }
}

async function writeReport(lock) {
  console.log(`${new Date().toISOString()} job begins`);
  const { count: visitors } = await sessions.range({ all: true }, { countOnly: true });
  await sleep(1000); // Real work would be here.
  // If this copy was paused, and has lost the lock, the option prevents its write.
  await relevo.putJson('report', { visitors }, { lock });
  console.log(`${new Date().toISOString()} job ends`);
}
