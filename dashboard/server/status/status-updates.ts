/**
 * Answers the dashboards that poll `/api/state`. An answer has the newest status, and what the viewer has missed: the
 * new lines of the feed (the list of what happened in the cluster), and the statuses of an election.
 *
 * The server keeps nothing for a viewer, so nothing can pile up for a slow one. Instead, each answer has a cursor,
 * `instanceId.lineCount.electionStatusCount`, which the viewer sends with its next request.
 */
import { randomBytes } from 'node:crypto';
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { CompressibleBody } from '../compressible-body.js';
import type { ClusterWatch } from './cluster-watch.js';
import { PICTURE, type Disclosure } from '#core/diagnostics/picture.js';
import { StatusHistory, withShortLogs } from './status-history.js';

const TICK_MS = 20;
/** Viewers with the same cursor share an answer during one round of ticks. */
const TICKS_PER_ROUND = 5;
/**
 * An election can fit between two polls. To show the queue fill, each of its first ticks records a status. Later only
 * each round does, and in a long outage the polls are enough.
 */
const ELECTION_TICKS = { each: 10, eachRound: 100 };
/** This is enough for one whole election. */
const ELECTION_STATUSES_MAX = 32;
/** The watch continues this long after the last request, so that a reload or a slow line does not interrupt it. */
const LINGER_MS = 15_000;
/** Without a tick for this long, the proxy was frozen, and its reports are old through no fault of the nodes. */
const FROZEN_MS = 1_500;
const CURSOR_PATTERN = /^(\w+)\.(\d{1,15})\.(\d{1,15})$/;

/** What the viewers with the same disclosure share. */
class Audience {
  readonly history = new StatusHistory();
  readonly answersByCursor = new Map<string, CompressibleBody>();
}

export class StatusUpdates {
  readonly #watch: ClusterWatch;
  /** Identifies this run of the proxy. A cursor from another run is not valid here. */
  readonly #instanceId = randomBytes(4).toString('hex');
  readonly #audiences = new Map<Disclosure, Audience>();
  readonly #electionStatuses: ClusterStatus[] = [];
  /** How many statuses of elections were recorded in total. */
  #electionStatusCount = 0;
  #ticks = 0;
  #ticksWithoutLeader = 0;
  #requestedAt = 0;
  #awakeAt = -Infinity;
  #timer: NodeJS.Timeout | undefined;

  constructor(watch: ClusterWatch) {
    this.#watch = watch;
  }

  /** The earlier statuses as a JSON array. */
  past(disclosure: Disclosure): CompressibleBody {
    return this.#audience(disclosure).history.json;
  }

  /** Returns an answer as JSON. Without a valid cursor, it has all lines that are kept, and only the newest status. */
  after(cursor: string, disclosure: Disclosure): CompressibleBody {
    this.#requestedAt = performance.now();
    this.#watch.start();
    this.#noteAwake(this.#requestedAt);
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref();

    const { answersByCursor } = this.#audience(disclosure);
    const [, instanceId, lines, statuses] = CURSOR_PATTERN.exec(cursor) ?? [];
    if (instanceId !== this.#instanceId)
      return this.#encode(0, this.#electionStatusCount, disclosure);

    const answer =
      answersByCursor.get(cursor) ?? this.#encode(Number(lines), Number(statuses), disclosure);
    answersByCursor.set(cursor, answer);
    return answer;
  }

  /** Stops watching the cluster, until the next request. */
  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#awakeAt = -Infinity;
    for (const { answersByCursor } of this.#audiences.values()) answersByCursor.clear();
    this.#watch.stop();
  }

  #audience(disclosure: Disclosure): Audience {
    const audience = this.#audiences.get(disclosure) ?? new Audience();
    this.#audiences.set(disclosure, audience);
    return audience;
  }

  #noteAwake(now: number): void {
    if (now - this.#awakeAt > FROZEN_MS) this.#watch.awaitReports();
    this.#awakeAt = now;
  }

  #tick(): void {
    const now = performance.now();
    this.#noteAwake(now);
    this.#ticks += 1;
    for (const [disclosure, { answersByCursor, history }] of this.#audiences) {
      if (this.#ticks % TICKS_PER_ROUND === 0) answersByCursor.clear();
      history.record(() => disclosure.status(this.#watch.status()), now);
    }

    this.#recordElection();
    if (now - this.#requestedAt > LINGER_MS) this.stop();
  }

  #recordElection(): void {
    const { hasLeader } = this.#watch;
    const ticks = this.#ticksWithoutLeader;
    this.#ticksWithoutLeader = hasLeader ? 0 : ticks + 1;

    const beginsRound = ticks % TICKS_PER_ROUND === 0 && ticks < ELECTION_TICKS.eachRound;
    // The first tick with a new leader belongs to the election too.
    const isDue = hasLeader ? ticks > 0 : ticks < ELECTION_TICKS.each || beginsRound;
    if (!isDue) return;

    this.#electionStatuses.push(withShortLogs(this.#watch.status()));
    this.#electionStatusCount += 1;
    if (this.#electionStatuses.length > ELECTION_STATUSES_MAX) this.#electionStatuses.shift();
  }

  #encode(seenLines: number, seenStatuses: number, disclosure: Disclosure): CompressibleBody {
    const status = this.#watch.status();
    const { lineCount } = this.#watch;
    const feed = this.#watch.feedSince(seenLines);
    const unseenStatuses = this.#electionStatusCount - seenStatuses;
    const election = unseenStatuses > 0 ? this.#electionStatuses.slice(-unseenStatuses) : [];
    const answer = {
      status: disclosure.status(status),
      election: election.map(disclosure.status),
      feed: feed.map(disclosure.line),
      isPicture: disclosure === PICTURE,
      from: lineCount - feed.length,
      cursor: `${this.#instanceId}.${lineCount}.${this.#electionStatusCount}`,
    };
    return new CompressibleBody(JSON.stringify(answer));
  }
}
