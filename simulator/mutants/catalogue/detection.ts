/** Mutants of the failure detector. They lose no data, but cause needless elections or slow ones. */
import type { DetectorRules } from '#core/failure-detector/index.js';
import type { Hunt, Mutant } from '../mutant.js';
import { worldRules } from './mutation.js';

const during = (fault: string, detector: Partial<DetectorRules>): Hunt => ({
  by: 'one fault',
  rules: worldRules({ detector }),
  fault,
});

export const DETECTION_BUGS: readonly Mutant[] = [
  {
    name: 'own-pause-blamed',
    what: 'A node that was paused itself counts that time as silence of the others.',
    rule: 'detector excusedMs',
    source: 'Lifeguard (Dadgar and others, 2018); CASSANDRA-9183',
    symptom: 'elections',
    hunt: during('all hosts pause together', { excusedMs: () => 0 }),
  },
  {
    name: 'longest-delay-ignored',
    what: 'The timeout does not grow after a long pause of the leader.',
    rule: 'detector marginForPeak',
    source: 'Chandra and Toueg, 1996: a timeout must grow after each wrong suspicion',
    symptom: 'elections',
    hunt: during('the leader pauses every 8 s', { marginForPeak: () => 0 }),
  },
  {
    name: 'overload-ignored',
    what: 'The timeout does not grow although every heartbeat is late.',
    rule: 'detector marginForMean',
    source: 'Jacobson, 1988: the variation of delays grows with the load',
    symptom: 'elections',
    hunt: during('the host of the leader is overloaded', { marginForMean: () => 0 }),
  },
  {
    name: 'mistakes-forgotten',
    what: 'A node forgets a wrong suspicion as quickly as any other delay.',
    rule: 'detector memoryMs',
    source: 'RFC 2439, route flap damping',
    symptom: 'elections',
    hunt: during('the leader pauses every minute', { memoryMs: () => 0 }),
  },
  {
    name: 'outage-taken-for-delay',
    what: 'A node learns from an outage of several seconds, and waits as long for the next lost leader.',
    rule: 'detector isDelay',
    source: 'CASSANDRA-4375 (which intervals a detector must ignore)',
    symptom: 'for a new leader',
    hunt: during('a leader is lost after an outage', { isDelay: () => true }),
  },
  {
    name: 'patient-for-ever',
    what: 'The timeout never falls again after a long pause.',
    rule: 'detector faded',
    source: 'Chen, Toueg and Aguilera, 2002: estimate from recent heartbeats',
    symptom: 'for a new leader',
    hunt: during('a leader is lost long after a pause', { faded: (peakMs) => peakMs }),
  },
];
